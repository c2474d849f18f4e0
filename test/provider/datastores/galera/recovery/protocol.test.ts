import { deepEqual, equal, match, ok } from "node:assert/strict";
import { join } from "node:path";
import { Modules, modulesOfSuite } from "./modules";

/** `HISTORIES=20000` runs a longer search, and `SEED` sets the first seed. */
const histories = Number(process.env.HISTORIES ?? 150);
const firstSeed = Number(process.env.SEED ?? 0);

type Totals = Record<string, number> & { violation?: string };

async function simulate(seed: number, count: number, edit?: (text: string) => string): Promise<Totals> {
  const modules = new Modules(edit);
  try {
    const { stdout } = await modules.start([join(__dirname, "simulation.py"), String(seed), String(count)]);
    return JSON.parse(stdout) as Totals;
  } finally {
    modules.remove();
  }
}

describe("the protocol of Galera's recovery agent, in a model with delays, partitions, crashes and runs", function () {
  this.timeout(120_000 + 500 * histories);

  it(`never has two primary components or loses a write, and recovers, in ${histories} histories`, async () => {
    const totals = await simulate(firstSeed, histories);
    console.log(`      ${JSON.stringify(totals)}`);
    equal(totals.violation, undefined);
    ok(totals.recovered! > 0.7 * histories);
    for (const event of ["bootstrap", "release", "join", "staleReports", "takenOver", "runBootstraps", "obstructed"])
      ok(totals[event]! > 0, `the histories have no ${event}`);
  });

  const defects: [title: string, right: string, wrong: string, violation: RegExp][] = [
    ["a candidate that does not wait for promises", "    if missing:", "    if False:", /primary|obstacle/],
    ["a choice of older data", "newest = max(", "newest = min(", /lacks acknowledged|stays down/],
    ["a marker that is ignored", 'if "paused" in facts:', "if False:", /in spite of an obstacle/],
    ["a promise that is never closed", "if is_closed or (", "if False and (", /stays down/],
  ];
  for (const [title, right, wrong, violation] of defects)
    it(`notices ${title}`, async () => {
      const totals = await simulate(0, 300, (text) => text.replace(right, wrong));
      match(totals.violation ?? "none", violation);
    });
});

describe("the time that Galera's recovery agent leaves to pc.recovery", () => {
  const modules = modulesOfSuite();
  const program = `from protocol import PROTOCOL, Memory, decide
common = {"protocol": PROTOCOL, "members": [["db-1", ""], ["db-2", ""]], "hasView": True, "parked": False}
report = lambda name, server: {**common, "name": name, "server": server, "off": None, "unfit": None, "promise": None}
peer = lambda server: {"db-2": "timed out" if server == "silent" else report("db-2", server)}
memory = Memory()
result = [decide(report("db-1", own), peer(other), memory, now).action for now, own, other in given]`;

  /** The actions at seconds 0, 10, 19 and 20, where both servers wait except at second 10. */
  const actions = (own: string, other: string) =>
    modules().evaluate<(string | null)[]>(
      program,
      [0, 10, 19, 20].map((now) => (now === 10 ? [now, own, other] : [now, "waiting", "waiting"])),
    );

  it("is 20 seconds, also if a server is busy between two of its starts", async () => {
    deepEqual(await actions("waiting", "busy"), [null, null, null, "stop"]);
    deepEqual(await actions("busy", "waiting"), [null, null, null, "stop"]);
  });

  it("starts over if a member was unreachable", async () =>
    deepEqual(await actions("waiting", "silent"), [null, null, null, null]));
});

describe("the order in which Galera's recovery agents join a running cluster", () => {
  const modules = modulesOfSuite();
  const program = `from protocol import PROTOCOL, Memory, decide
common = {"protocol": PROTOCOL, "members": [], "parked": True, "off": None, "unfit": None, "promise": None}
data = {"positionPending": False, "data": {"uuid": "u", "seqno": 1}, "uuid": "u", "committed": 1}
report = lambda name, server: {**common, **data, "name": name, "server": server}
def actions(second, times):
    memory, peers = Memory(), {"db-1": report("db-1", "primary"), "db-2": report("db-2", second)}
    return [decide(report("db-3", "down"), peers, memory, now).action for now in times]
result = [actions(second, times) for second, times in given]`;

  it("lets an earlier member go first, for at most 20 s", async () =>
    deepEqual(
      await modules().evaluate(program, [
        ["primary", [0]],
        ["busy", [0]],
        ["down", [0, 19, 20]],
      ]),
      [["join"], [null], [null, null, "join"]],
    ));
});
