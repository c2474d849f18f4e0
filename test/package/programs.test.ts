import { deepEqual, equal, match } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { programs } from "./cluster";
import { ofProject, project } from "./project";
import { slow, variants } from "../support/depth";

describe("a program of the published package", function () {
  ofProject(this);

  for (const [kind, files] of variants(Object.entries(programs)))
    it(`previews a cluster with the same serialized provider when it is ${kind}`, async () => {
      const { pulumi } = await (await project()).program(kind.replaceAll(" ", "-"), files);
      const { steps, changeSummary, diagnostics } = JSON.parse((await pulumi(["preview", "--json"])).stdout) as Preview;
      deepEqual(changeSummary, { create: 25 });
      const { inputs } = steps
        .map(({ newState }) => newState)
        .find(({ type }) => type === "pulumi-nodejs:dynamic/datastores:Cluster")!;
      equal(inputs.__provider, readFileSync(join(__dirname, "../provider/serialized.txt"), "utf8"));
      const forecast = Object.values(inputs.plan as Record<string, string[]>).flat();
      equal(forecast.length, 8);
      deepEqual(
        diagnostics.flatMap(({ message }) => /^\[orders\] (.*)/.exec(message)?.[1] ?? []),
        forecast,
      );
    });

  slow("is refused at preview if a setting is misspelt", async () => {
    const files = {
      ...programs.TypeScript,
      "index.ts": programs.TypeScript["index.ts"]!.replace(
        "members: 3,",
        "members: 3, configuration: { max_conections: 500 },",
      ),
    };
    const { pulumi } = await (await project()).program("typing-error", files);
    const { failed, all } = await pulumi(["preview"], { all: true, reject: false });
    equal(failed, true);
    match(
      all!,
      /configuration\.max_conections: is not a MariaDB setting\. Did you mean max_connections\? Correct the name or remove the setting/,
    );
  });
});

interface Preview {
  steps: { newState: { type: string; inputs: Record<string, unknown> } }[];
  changeSummary: Record<string, number>;
  diagnostics: { message: string }[];
}
