import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { mock } from "node:test";
import { log } from "@pulumi/pulumi";
import { CassandraCluster, MongoDbCluster, MongoDbReplicaSet, VerticaCluster } from "../../components";
import { galera, least, program, redis, settled } from "./program";

const { members: _, vendor: __, ...common } = least;
const three = ["A", "B", "C"].map((name) => ({ name }));

/** Runs a program, and returns its resources by type, its Cluster's inputs and its warnings. */
async function run<T>(body: () => T) {
  const warn = mock.method(log, "warn", async () => undefined).mock;
  const ran = await program(body).finally(() => warn.restore());
  const ofType = (type: string) => ran.registered.filter((each) => each.type.endsWith(`:${type}`));
  const { inputs } = ofType("Cluster")[0]!;
  const layout = (inputs.members as { name: string; region: string }[]).map(({ name, region }) => `${name}:${region}`);
  return { ...ran, ofType, inputs, layout: layout.join(" "), warnings: warn.calls.map((call) => call.arguments[0]) };
}

describe("a cluster with regions", () => {
  const regions = [{ name: "A" }, { name: "B", network: "far", flavor: "big", image: "other", volumeType: "fast" }];

  it("creates every cloud resource in a region, with that region's settings", async () => {
    const { registered, ofType, invoked } = await run(() => galera({ regions }));
    const cloud = registered.filter(({ type }) => type.startsWith("openstack:"));
    ok(cloud.every(({ inputs }) => ["A", "B"].includes(inputs.region)));
    for (const type of ["Keypair", "ServerGroup", "SecGroup"])
      deepEqual(
        ofType(type).map(({ name }) => name),
        ["orders@A", "orders@B"],
      );
    const [server, port, volume] = ["Instance", "Port", "Volume"].map((type) => ofType(type)[1]!.inputs);
    deepEqual(
      [server.region, server.flavorName, server.imageName, port.networkId, port.securityGroupIds, volume.volumeType],
      ["B", "big", "other", "id-of-far", ["SecGroup-orders@B"], "fast"],
    );
    const lookups = invoked.filter(({ token }) => /getFlavor|getLimits/.test(token));
    deepEqual(lookups.map(({ inputs }) => `${inputs.region} ${inputs.name ?? "quota"}`).sort(), [
      "A m1.small",
      "A quota",
      "B big",
      "B quota",
    ]);
  });

  it("admits the members of other regions by address", async () => {
    const rules = (await run(() => galera({ regions })))
      .ofType("SecGroupRule")
      .filter(({ name }) => name.includes("-member-"));
    deepEqual(
      rules.map(({ inputs }) => `${inputs.region} ${inputs.remoteIpPrefix}`),
      ["A 198.18.0.12/32", "B 198.18.0.11/32", "B 198.18.0.13/32"],
    );
  });

  it("spreads a region's members over its zones, and follows an override", async () => {
    const memberOverrides = { "orders-5": { region: "B" } };
    const { ofType } = await run(() =>
      galera({ members: 5, regions, memberOverrides, availabilityZones: ["az1", "az2"] }),
    );
    deepEqual(
      ofType("Instance").map(({ inputs }) => `${inputs.region} ${inputs.availabilityZone}`),
      ["A az1", "B az1", "A az2", "B az2", "B az1"],
    );
  });

  it("puts the members of a Redis shard into different regions, and spreads the primaries", async () => {
    const { layout, warnings } = await run(() => redis({ regions: three }, "r"));
    deepEqual([layout, warnings], ["r-1-1:A r-1-2:B r-2-1:B r-2-2:C r-3-1:C r-3-2:A", []]);
  });

  it("puts the members of each MongoDB replica set into different regions", async () => {
    const sharded = await run(() => new MongoDbCluster("m", { ...common, regions: three }));
    equal(sharded.layout, "m-config-1:A m-config-2:B m-config-3:C m-router-1:A m-router-2:B m-1-1:B m-1-2:C m-1-3:A");
    const set = await run(() => new MongoDbReplicaSet("m", { ...common, regions: three }));
    deepEqual([set.layout, set.warnings, sharded.warnings], ["m-rs-1:A m-rs-2:B m-rs-3:C", [], []]);
  });

  it("makes the regions Cassandra's racks", async () => {
    const { inputs, layout } = await run(() => new CassandraCluster("c", { ...common, regions: three }));
    deepEqual([inputs.options.racks, layout], [["A", "B", "C"], "c-1:A c-2:B c-3:C"]);
  });

  const two = three.slice(0, 2);
  for (const [title, body, warning] of [
    [
      "Galera",
      () => galera({ regions }),
      /losing A would lose quorum: it has 2 of the 3 members of orders. Add a third region$/,
    ],
    ["Redis", () => redis({ regions }), /losing A would lose quorum: it has 2 of the 3 members of the primaries/],
    ["MongoDB", () => new MongoDbCluster("m", { ...common, regions: two }), /losing A .* m-config.*losing B .* m-1/],
    [
      "Cassandra",
      () => new CassandraCluster("c", { ...common, members: 4, regions: two }),
      /losing A .* replicas.*losing B/,
    ],
  ] as const)
    it(`warns if ${title} could not lose a region`, async () =>
      match((await run<unknown>(body)).warnings.join(), warning));

  it("neither asks nor changes a lost region, and leaves its members out of the cluster", async () => {
    const { registered, invoked, inputs, layout, result } = await run(() =>
      galera({ regions: [three[0]!, { name: "B", lost: true }, three[2]!] }),
    );
    deepEqual(
      [layout, inputs.forget, inputs.lostAddresses],
      ["orders-1:A orders-3:C", ["orders-2"], { "orders-2": "198.18.0.12" }],
    );
    deepEqual((await settled(result.endpoints)).value, ["198.18.0.11:3306", "198.18.0.13:3306"]);
    ok(invoked.every((call) => call.inputs.region !== "B"));
    const frozen = registered.filter((each) => each.inputs.region === "B");
    equal(frozen.length, 7);
    ok(frozen.every(({ options }) => options.retainOnDelete && options.ignoreChanges.join() === "*"));
    ok(!registered.some(({ name }) => name.endsWith("member-orders-2")));
  });

  const lost = (name: string, more = {}) => ({ name, lost: true, ...more });
  for (const [body, refusal] of [
    [() => galera({ regions, endpoint: {} }), /endpoint cannot be used with `regions`/],
    [() => galera({ regions, allowedSecurityGroups: ["web"] }), /: allowedSecurityGroups cannot be used/],
    [
      () => galera({ regions, metrics: { allowedSecurityGroups: ["web"] } }),
      /metrics.allowedSecurityGroups cannot be used/,
    ],
    [() => galera({ regions: [three[0]!, three[0]!] }), /cannot list the same region twice/],
    [() => galera({ regions: [{ name: "a::b" }] }), /regions.0.name must be the name of a region/],
    [() => galera({ memberOverrides: { "orders-1": { region: "A" } } }), /region must be listed in `regions`/],
    [() => galera({ regions: [lost("A"), lost("B")] }), /cannot all be lost/],
    [() => galera({ regions: [{ name: "A", acceptDataLoss: true }] }), /only on a lost region/],
    [() => redis({ regions: [three[0]!, lost("B", { acceptDataLoss: true })] }), /only with Galera/],
    [
      () => new CassandraCluster("c", { ...common, regions: three, memberOverrides: { "c-1": { region: "B" } } }),
      /region is its rack/,
    ],
    [() => new VerticaCluster("v", { ...common, regions } as never), /regions cannot be used with Vertica/],
  ] as const)
    it(`is refused: ${refusal.source}`, () => rejects(program<unknown>(body), refusal));
});
