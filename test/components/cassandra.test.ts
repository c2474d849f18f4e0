import { deepEqual, rejects } from "node:assert/strict";
import { CassandraCluster, type CassandraClusterArgs } from "../../components";
import { least, program } from "./program";

const { vendor: _, ...all } = least;
const zones = ["az1", "az2", "az3"];
const cassandra = (args: Partial<CassandraClusterArgs> = {}) =>
  program(() => new CassandraCluster("events", { ...all, availabilityZones: zones, ...args }));

describe("CassandraCluster", () => {
  it("passes its servers' zones to the provider as racks, and opens the client port", async () => {
    const { registered } = await cassandra({ members: 6, allowedCidrs: ["192.0.2.0/24"] });
    const of = (type: string) =>
      registered.filter((each) => each.type.endsWith(`:${type}`)).map(({ inputs }) => inputs);
    deepEqual(
      of("Instance").map(({ availabilityZone }) => availabilityZone),
      [...zones, ...zones],
    );
    deepEqual(of("Cluster")[0].options, { dataCenter: "dc1", racks: zones, configuration: {} });
    deepEqual(
      of("SecGroupRule").flatMap(({ portRangeMin }) => portRangeMin ?? []),
      [9042, 22],
    );
  });

  const refusals: [Partial<CassandraClusterArgs>, RegExp][] = [
    [{ members: 2 }, /members must be at least 3; it is 2, .*allowUnsafe: \["under-three-members"\]/],
    [
      { members: 4 },
      /spread evenly over the racks .*; the racks have 2, 1, 1 members, .*allowUnsafe: \["uneven-racks"\]/,
    ],
    [{ without: ["events-2"] }, /spread evenly over the racks .*; the racks have 2, 0, 1 members, /],
    [
      { memberOverrides: { "events-2": { zone: "az1" } } },
      /memberOverrides\.events-2\.zone cannot be set, .* is its rack/,
    ],
  ];
  for (const [args, words] of refusals) it(`refuses ${JSON.stringify(args)}`, () => rejects(cassandra(args), words));

  it("allows racks of unequal size if that risk is accepted", () =>
    cassandra({ members: 4, allowUnsafe: ["uneven-racks"] }));
});
