import { deepEqual } from "node:assert/strict";
import { dirname, join } from "node:path";
import * as ts from "typescript";
import { toServerGroupPolicies } from "../../components/policies";
import { slow } from "../support/depth";

describe("the installed @pulumi/openstack", () => {
  it("receives the server group policy in the form that it expects", () => {
    deepEqual(
      ["v3.15.2", "4.1.3", "5.0.0", "v5.5.1"].map((installed) => toServerGroupPolicies("affinity", installed)),
      [["affinity"], ["affinity"], "affinity", "affinity"],
    );
  });

  slow("may be 5.x: the components compile with its types, too", async function () {
    this.timeout(120_000);
    const root = dirname(dirname(__dirname));
    const { options } = ts.parseJsonConfigFileContent(
      ts.readConfigFile(join(root, "tsconfig.build.json"), ts.sys.readFile).config,
      ts.sys,
      root,
    );
    const program = ts.createProgram([join(root, "components/index.ts")], {
      ...options,
      incremental: false,
      tsBuildInfoFile: undefined,
      noEmit: true,
      paths: { "@pulumi/openstack": [join(__dirname, "openstack5.d.ts")] },
    });
    deepEqual(
      ts
        .getPreEmitDiagnostics(program)
        .map(({ file, messageText }) => `${file?.fileName}: ${ts.flattenDiagnosticMessageText(messageText, "\n")}`),
      [],
    );
  });
});
