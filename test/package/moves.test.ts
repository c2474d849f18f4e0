import { deepEqual } from "node:assert/strict";
import { PropertyDiff, type DiffResponse } from "@pulumi/pulumi/proto/provider_pb";
import { pretended } from "./pretence";
import { ofProject, project, type Program } from "./project";
import { variants } from "../support/depth";

const guests = ["orders-1", "orders-2", "orders-3"];

const cluster = (change: string) => `import * as pulumi from "@pulumi/pulumi";
import { GaleraCluster } from "pulumi-openstack-datastores";
export const { members } = new GaleraCluster("orders", {
  members: 3, vendor: "mariadb", flavor: "m1.small", image: "debian-12", network: "5b6e1a52-8a3f-4f0d-9c55-0d8c0f9a1c2e",
  access: { user: "debian", privateKey: new pulumi.Config().requireSecret("privateKey") }, ${change}
});
`;

/** Imitates plugin 5.1 and later, which change a volume's type in place, even while it is in use. */
function inPlace(type: string, change: DiffResponse): void {
  if (type !== "Volume") return;
  change.setReplacesList([]);
  change.setDeletebeforereplace(false);
  change.getDetaileddiffMap().forEach((property: PropertyDiff) => property.setKind(PropertyDiff.Kind.UPDATE));
}

describe("a changed volume type", function () {
  ofProject(this);
  let program: Program;
  let made: string;

  before(async () => {
    program = await (
      await project()
    ).program("moves", {
      "index.ts": cluster('volume: { size: 10, type: "standard", keep: false }'),
      "package.json": JSON.stringify({ main: "index.ts" }),
    });
    await pretended(program, guests, "up", "--yes", "--skip-preview");
    made = (await program.pulumi(["stack", "export"])).stdout;
    await program.run("tee", ["index.ts"], {
      input: cluster('volume: { size: 10, type: "fast", keep: false }, replace: ["orders-2"]'),
      stdin: "pipe",
    });
  });

  for (const [plugin, differently] of variants(Object.entries({ "that is installed": undefined, "5.x": inPlace })))
    it(`gives a new volume only to the member in \`replace\`, whose old volume outlives its server: plugin ${plugin}`, async () => {
      await program.pulumi(["stack", "import"], { input: made, stdin: "pipe" });
      // Each run gets new simulated guests, so the Cluster resource refuses. By then, all servers and volumes have been
      // changed.
      const pulumi: Program["pulumi"] = (args, options) => program.pulumi(args, { ...options, reject: false });
      deepEqual(await pretended({ pulumi, differently }, guests, "up", "--yes", "--skip-preview"), [
        "create Volume orders-2",
        "delete Instance orders-2",
        "create Instance orders-2",
        "create VolumeAttach orders-2",
      ]);
    });
});
