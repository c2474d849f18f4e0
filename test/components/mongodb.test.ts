import { deepEqual, equal, rejects } from "node:assert/strict";
import { MongoDbCluster, MongoDbReplicaSet, type MongoDbClusterArgs } from "../../components";
import { least, program } from "./program";

const { vendor: _vendor, members: _members, ...all } = least;
const mongodb = (args: object = {}) =>
  program(() => new MongoDbCluster("db", { ...all, shards: 1, ...args } as MongoDbClusterArgs));

async function registeredBy(args: object) {
  const { registered } = await mongodb(args);
  return (type: string) => registered.filter((each) => each.type.endsWith(`:${type}`)).map(({ inputs }) => inputs);
}

describe("MongoDbCluster", () => {
  it("has three config servers, two routers without volumes, and three members a shard, each kind in a server group", async () => {
    const of = await registeredBy({ allowedCidrs: ["192.0.2.0/24"] });
    const withData = ["db-1-1", "db-1-2", "db-1-3", "db-config-1", "db-config-2", "db-config-3"];
    const namesOf = (type: string) => of(type).map(({ name }) => name);
    deepEqual(namesOf("Instance"), [...withData, "db-router-1", "db-router-2"]);
    deepEqual(namesOf("Volume"), withData);
    equal(of("VolumeAttach").length, 6);
    deepEqual(namesOf("ServerGroup"), ["db-1", "db-config", "db-router"]);
    deepEqual(
      of("SecGroupRule").flatMap(({ portRangeMin }) => portRangeMin ?? []),
      [27017, 22],
    );
  });

  it("gives a member the flavor of its role, unless it has one of its own", async () => {
    const of = await registeredBy({
      flavors: { router: "m1.tiny" },
      memberOverrides: { "db-router-2": { flavor: "m1.medium" } },
    });
    deepEqual(
      of("Instance").map(({ flavorName }) => flavorName),
      [...Array<string>(6).fill("m1.small"), "m1.tiny", "m1.medium"],
    );
  });

  it("gives config servers the volumes of their role", async () => {
    const of = await registeredBy({ volume: { size: 100, type: "fast" }, volumes: { config: { size: 5 } } });
    deepEqual(
      of("Volume").map(({ size, volumeType }) => `${String(size)} ${String(volumeType)}`),
      ["100 fast", "100 fast", "100 fast", "5 fast", "5 fast", "5 fast"],
    );
  });

  const refusals: [object, RegExp][] = [
    [{ shards: 0 }, /shards must be a whole number, 1 to 1000; it is 0/],
    [{ routers: 0 }, /routers must be a whole number, 1 to 100; it is 0/],
    [{ membersPerShard: 9 }, /membersPerShard must be a whole number, 1 to 7; it is 9/],
    [{ membersPerShard: 4 }, /membersPerShard must be 3, 5 or 7; it is 4, .*allowUnsafe: \["even-members"\]/],
    [{ configServers: 1 }, /configServers must be 3, 5 or 7; it is 1, .*allowUnsafe: \["under-three-members"\]/],
    [{ flavors: { shard: "m1.tiny" } }, /flavors cannot have the property shard\. Valid properties: config, router/],
    [{ volumes: { router: { size: 1 } } }, /volumes cannot have the property router\. Valid properties: config/],
    [{ volumes: { config: { size: 0 } } }, /volumes.config.size must be a whole number of GiB, at least 1; it is 0/],
    [
      { without: ["db-2"] },
      /without must use valid member names; it lists db-2, but members are named db-config-1, db-router-1, db-1-1/,
    ],
  ];
  for (const [args, words] of refusals) it(`refuses ${JSON.stringify(args)}`, () => rejects(mongodb(args), words));
});

describe("MongoDbReplicaSet", () => {
  const replicaSet = (args: object = {}) => program(() => new MongoDbReplicaSet("db", { ...all, ...args }));

  it("has three members with volumes in one server group, and lets clients reach them", async () => {
    const { registered } = await replicaSet({ allowedCidrs: ["192.0.2.0/24"] });
    const of = (type: string) =>
      registered.filter((each) => each.type.endsWith(`:${type}`)).map(({ inputs }) => inputs);
    for (const type of ["Instance", "Volume"])
      deepEqual(
        of(type).map(({ name }) => name),
        ["db-rs-1", "db-rs-2", "db-rs-3"],
      );
    equal(of("ServerGroup").length, 1);
    deepEqual(
      of("SecGroupRule").flatMap(({ portRangeMin }) => portRangeMin ?? []),
      [27017, 22],
    );
  });

  it("refuses an even number of members, and more than seven", async () => {
    await rejects(replicaSet({ members: 4 }), /members must be 3, 5 or 7; it is 4/);
    await rejects(replicaSet({ members: 9 }), /members must be a whole number, 1 to 7/);
  });
});
