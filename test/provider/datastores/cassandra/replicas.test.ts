import { deepEqual, equal, match } from "node:assert/strict";
import { cassandra } from "../../../../provider/datastores/cassandra";
import { systemReplicationStatements } from "../../../../provider/datastores/cassandra/accounts";
import { parseShortGcGrace } from "../../../../provider/datastores/cassandra/downtime";
import { batchRangesToRepair, parseTokenRanges } from "../../../../provider/datastores/cassandra/repair";
import { answerOf } from "../../../support/plans";
import { happened } from "./happened";
import { named, running } from "./model";

/** Plans for six members with these extra status fields, after the events. */
function planFor(options: object, view: object, ...events: string[]): string {
  const observed = running(named(6), 3);
  for (const status of Object.values(observed)) Object.assign(status, view);
  return answerOf(cassandra, { members: named(6), options }, events.reduce(happened, observed)).join("; ");
}

describe("cassandra: several lost members", () => {
  const racks = ["a", "b", "c"];
  const oneRack = ["db-1=blank", "db-4=blank"];
  const keyspaces = { shop: { copies: 3 } };

  it("are restored if they share one of three racks", () =>
    match(
      planFor({ racks }, { keyspaces }, ...oneRack),
      /repair db-2 \(the token ranges of db-1\); repair db-2 \(the token ranges of db-4\); join db-1 .*join db-4/,
    ));

  const refusals: [string, string[], object, string[], RegExp][] = [
    [
      "they are in two racks",
      racks,
      keyspaces,
      ["db-1=blank", "db-2=blank"],
      /affects shop \(replication factor 3\), system_auth/,
    ],
    ["there are fewer racks than replicas", ["a", "b"], keyspaces, ["db-1=blank", "db-3=blank"], /affects shop/],
    [
      "a keyspace ignores racks",
      racks,
      { ...keyspaces, old: { copies: 3, ignoresRacks: true } },
      oneRack,
      /affects old \(replication factor 3\)\./,
    ],
    [
      "a keyspace has one replica",
      racks,
      { ...keyspaces, scratch: { copies: 1 } },
      ["db-1=blank"],
      /affects scratch .*ALTER KEYSPACE/,
    ],
  ];
  for (const [title, givenRacks, givenKeyspaces, events, message] of refusals)
    it(`are refused if ${title}`, () =>
      match(planFor({ racks: givenRacks }, { keyspaces: givenKeyspaces }, ...events), message));

  it("are refused if an earlier release stored the status without the strategies", () =>
    match(planFor({ racks }, {}, ...oneRack), /^refused: cannot restore lost members/));
});

describe("cassandra: the repair before a restore", () => {
  it("covers the lost member's ranges once each, on a remaining replica", () => {
    const line = (start: number, end: number, endpoints: string) =>
      `\tTokenRange(start_token:${start}, end_token:${end}, endpoints:[${endpoints}], rpc_endpoints:[x], endpoint_details:[])\n`;
    const ranges = parseTokenRanges(
      line(-9, -1, "a, b, c") + line(-1, 4, "b, c, d") + line(4, 7, "c, d, a") + line(7, -9, "d, a, b"),
    );
    deepEqual(batchRangesToRepair(ranges, "a", ["b", "c", "d"]), [
      { on: "b", ranges: ["-9:-1", "7:-9"] },
      { on: "c", ranges: ["4:7"] },
    ]);
  });
});

describe("cassandra: the replication of the system keyspaces", () => {
  function changes(members: number, nodes: number, [auth, distributed, traces]: number[], copies: number): string[] {
    const spec = { members: named(members), options: { dataCenter: "dc1" } } as never;
    const ring = Object.fromEntries(named(nodes).map((name) => [name, {}]));
    const info = {
      ring,
      rackUnaware: [],
      copies: { system_auth: auth, system_distributed: distributed, system_traces: traces },
    };
    return systemReplicationStatements({ spec }, info as never, copies).map((each) =>
      each.replace(/^ALTER KEYSPACE (\w+).*: (\d+)};$/, "$1 $2"),
    );
  }

  it("is raised for the one keyspace that has too few replicas", () =>
    deepEqual(changes(3, 3, [3, 3, 2], 3), ["system_traces 3"]));
  it("is not lowered to that keyspace's by a change of password", () => deepEqual(changes(3, 3, [3, 3, 2], 2), []));
  it("is kept if an operator has raised it", () => deepEqual(changes(5, 5, [5, 3, 3], 3), []));
  it("is lowered for a shrink", () => equal(changes(2, 3, [3, 3, 3], 2).length, 3));
});

describe("cassandra: a table with a short gc_grace_seconds", () => {
  const shortGcGrace = parseShortGcGrace(`
 keyspace_name | table_name | gc_grace_seconds
---------------+------------+------------------
 system_traces |     events |                0
     reaper_db |     leader |              180
          shop |     orders |           864000
`);

  it("gives the first restart a warning", () =>
    match(
      planFor({}, { shortGcGrace }, "all=old"),
      /^restart db-\d \(warning: .* more than 180 s .* of reaper_db\.leader; see gcGraceExemptions\); restart db-\d; /,
    ));

  it("gives none if the table or its keyspace is exempt", () => {
    for (const name of ["reaper_db", "reaper_db.leader"])
      equal(planFor({ gcGraceExemptions: [name] }, { shortGcGrace }, "all=old"), planFor({}, {}, "all=old"));
  });
});
