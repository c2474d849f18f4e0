import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { pretended } from "./pretence";
import { ofProject, project, type Program } from "./project";

const guests = ["orders-1", "orders-2", "orders-3", "orders-4", "orders-5"];

/** A program with one cluster; `options` are the resource's own. */
const cluster = (name: string, options = "", change = "") => `import * as pulumi from "@pulumi/pulumi";
import { GaleraCluster } from "pulumi-openstack-datastores";
class Shop extends pulumi.ComponentResource { constructor() { super("my:index:Shop", "shop"); } }
export const { members } = new GaleraCluster("${name}", {
  members: 3, vendor: "mariadb", flavor: "m1.small", image: "debian-12", network: "5b6e1a52-8a3f-4f0d-9c55-0d8c0f9a1c2e", volume: { size: 10 },
  access: { user: "debian", privateKey: new pulumi.Config().requireSecret("privateKey") }, ${change}
}, { ${options} });
`;

interface Resource {
  urn: string;
  id?: string;
  type: string;
}

/** Each `up` skips the preview, as the Automation API and most CI jobs do. */
describe("an existing cluster whose program changes", function () {
  ofProject(this);
  let program: Program;
  let made: string[];

  const write = async (text: string) => program.run("tee", ["index.ts"], { input: text, stdin: "pipe" });
  const up = async (text: string) => {
    await write(text);
    await pretended(program, guests, "up", "--yes", "--skip-preview");
  };
  /** Returns the URN and ID of each cloud resource, and of the cluster. */
  const resources = async () => {
    const { deployment } = JSON.parse((await program.pulumi(["stack", "export"])).stdout) as {
      deployment: { resources: Resource[] };
    };
    return deployment.resources
      .filter(({ id, type }) => id && !type.startsWith("pulumi:"))
      .map(({ urn, id }) => `${urn} ${id!}`)
      .sort();
  };
  const failing = (text: string): Promise<string> =>
    up(text).then(
      () => {
        throw new Error("it should have been refused");
      },
      ({ stdout }: { stdout?: string }) => stdout ?? "",
    );
  const refused = async (text: string, why: RegExp) => {
    match(await failing(text), why);
    deepEqual(await resources(), made, "a resource changed");
  };

  before(async () => {
    program = await (
      await project()
    ).program("renamed", { "index.ts": cluster("orders"), "package.json": JSON.stringify({ main: "index.ts" }) });
    await up(cluster("orders"));
    made = await resources();
    equal(made.length, 23);
  });

  it("refuses --replace, and the next run succeeds", async () => {
    const { stdout } = await program.pulumi(["stack", "--show-urns"]);
    const urn = /urn:\S*datastores:Cluster::orders/.exec(stdout)![0];
    await rejects(
      pretended(program, guests, "up", "--yes", "--skip-preview", "--replace", urn),
      /cannot replace the Cluster resource orders/,
    );
    deepEqual(await resources(), made);
    await up(cluster("orders"));
    deepEqual(await resources(), made);
  });

  it("drops the old copy that an earlier release left in an interrupted replacement", async () => {
    const state = JSON.parse((await program.pulumi(["stack", "export"])).stdout);
    const current = state.deployment.resources.find(({ urn }: Resource) => urn.includes("datastores:Cluster::orders"));
    const outputs = { ...current.outputs, authority: { certificate: "previous", key: "previous" } };
    state.deployment.resources.push({ ...current, outputs, delete: true });
    await program.run("pulumi", ["stack", "import"], { input: JSON.stringify(state), stdin: "pipe" });
    equal((await resources()).length, made.length + 1);
    await up(cluster("orders"));
    deepEqual(await resources(), made);
  });

  it("refuses a rename without an alias before any resource changes", () =>
    refused(
      cluster("shop-db"),
      /cannot create shop-db, because the protected cluster orders is missing from the program.*give shop-db `aliases: \[\{ name: "orders" \}\]`/,
    ));

  it("refuses a new parent, and keeps all resources with the alias that the refusal prints", async () => {
    const stdout = await failing(cluster("orders", "parent: new Shop()"));
    deepEqual(await resources(), made, "a resource changed");
    const [, alias = ""] = /If you moved it, set `(aliases: \["urn:.*?"\])`/.exec(stdout)!;
    await up(cluster("orders", `parent: new Shop(), ${alias}`));
    deepEqual(
      (await resources()).map((each) => each.replace("my:index:Shop$", "")),
      made,
    );
    await up(cluster("orders", "aliases: [{ parent: new Shop() }]"));
    deepEqual(await resources(), made);
  });

  it("keeps all resources when it is renamed with an alias", async () => {
    await up(cluster("shop-db", 'aliases: [{ name: "orders" }]'));
    deepEqual(await resources(), made);
  });

  it("refuses the removal of the alias before any resource changes", () =>
    refused(
      cluster("shop-db"),
      /cannot rename the cluster of shop-db from orders to shop-db.*Set `aliases: \[\{ name: "orders" \}\]`/,
    ));

  it("refuses a third name whose alias is the second name", () =>
    refused(cluster("shop", 'aliases: [{ name: "shop-db" }]'), /Set `aliases: \[\{ name: "orders" \}\]`/));

  it("can return to its original name", async () => {
    await refused(cluster("orders", 'aliases: [{ name: "shop-db" }]'), /Remove `aliases`/);
    await up(cluster("orders"));
    deepEqual(await resources(), made);
  });

  it("recovers from an interrupted rename with the command that the refusal prints", async () => {
    const edit = async (...how: string[]) =>
      program.run("sh", ["-c", `pulumi stack export | ${how.join(" ")} | pulumi stack import`]);
    await edit("sed", "-E", `'/Cluster::orders/!s/::orders(["-])/::shop-db\\1/g'`);
    const renamed = await resources();
    const stdout = await failing(cluster("orders"));
    deepEqual(await resources(), renamed, "a resource changed");
    const [, script = ""] = /pulumi stack export \| (sed -E '.*?') \| pulumi stack import/.exec(stdout)!;
    await edit(script);
    await up(cluster("orders"));
    deepEqual(await resources(), made);
  });

  it("keeps all resources when it is removed from the program, because it is protected", () =>
    refused(
      "export const members = [];\n",
      /cannot delete orders, because it is protected from deletion.*give the resource `aliases: \[\{ name: "orders" \}\]`/,
    ));

  it("changes no resource when a change is refused and the program exports nothing", async () => {
    const silent = (text: string) => text.replace("export const { members } = ", "");
    await up(silent(cluster("orders")));
    await refused(silent(cluster("shop-db")), /give shop-db `aliases: \[\{ name: "orders" \}\]`/);
    await refused(
      silent(cluster("orders", "", "maintenance: true, replace: ['orders-2']")),
      /orders: cannot change .* while the cluster is in maintenance/,
    );
  });

  it("changes no resource when the cluster itself refuses the change", () =>
    refused(
      cluster("orders", "", "maintenance: true, restartTrigger: 'now', replace: ['orders-2']"),
      /orders: cannot change .* while the cluster is in maintenance/,
    ));
});
