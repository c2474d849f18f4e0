import { deepEqual, equal } from "node:assert/strict";
import { pretended } from "./pretence";
import { ofProject, project, type Program } from "./project";

const guests = ["orders-1", "orders-2", "orders-3"];

/** A program with clusters, and with a resource that depends on none of them. */
const program = (members: number) => `import * as openstack from "@pulumi/openstack";
import * as pulumi from "@pulumi/pulumi";
import { GaleraCluster, RedisCluster } from "pulumi-openstack-datastores";
new openstack.networking.SecGroup("office", { description: "The office" });
const common = {
  flavor: "m1.small", image: "debian-12", network: "5b6e1a52-8a3f-4f0d-9c55-0d8c0f9a1c2e", volume: { size: 10 },
  access: { user: "debian", privateKey: new pulumi.Config().requireSecret("privateKey") },
};
export const orders = new GaleraCluster("orders", { members: ${members}, vendor: "mariadb", ...common }).endpoints;
export const sessions = new RedisCluster("sessions", { shards: 3, vendor: "redis", ...common }).endpoints;
`;

describe("`pulumi up --target` on a resource that depends on no cluster", function () {
  ofProject(this);
  let there: Program;
  const up = (...more: string[]) => pretended(there, guests, "up", "--yes", "--skip-preview", ...more);
  const endpoints = async () =>
    JSON.parse((await there.pulumi(["stack", "output", "--json"])).stdout) as Record<string, string[]>;

  it("changes only that resource, even if a cluster is new or has a pending grow", async () => {
    there = await (
      await project()
    ).program("targets", { "index.ts": program(3), "package.json": JSON.stringify({ main: "index.ts" }) });
    deepEqual(await up("--target", "**::office"), ["create SecGroup office"]);
    deepEqual(await endpoints(), { orders: [], sessions: [] });
    await up();
    const made = await endpoints();
    deepEqual(
      Object.values(made).map(({ length }) => length),
      [3, 6],
    );
    await there.run("tee", ["index.ts"], { input: program(5).replace("The office", "Our office"), stdin: "pipe" });
    equal((await up("--target", "**::office")).length, 1);
    deepEqual(await endpoints(), made);
  });
});
