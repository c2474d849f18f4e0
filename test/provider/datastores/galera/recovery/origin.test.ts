import { deepEqual, equal, ok } from "node:assert/strict";
import fc from "fast-check";
import { classifyDataDirectory } from "../../../../../provider/datastores/galera/recovery/data";
import { plan } from "../../../../../provider/datastores/galera/plan";
import { chooseBootstrapMember } from "../../../../../provider/datastores/galera/recovery/origin";
import {
  isNonZeroUuid,
  hasRecoverableSeqno,
  type DataDirectoryState,
  type Status,
} from "../../../../../provider/datastores/galera/status";
import { Refused } from "../../../../../provider/errors";
import { readyHostStatus } from "../../../../../provider/member/model";
import { nil, uuid } from "../look";
import { named } from "../model";
import { modulesOfSuite } from "./modules";

const other = uuid.replace("6a1f", "7b2f");
const mostly = <T>(usual: T, ...rare: T[]) =>
  fc.oneof({ weight: 12, arbitrary: fc.constant(usual) }, { weight: 2, arbitrary: fc.constantFrom(...rare) });

/** The files on the volume of a member that is down, and the position that its database reports. */
const disks = fc.record({
  files: fc.record({
    tablespace: mostly<string | undefined>("yes", "yes", "yes", undefined),
    transfer: mostly<string | undefined>(undefined, "yes"),
    cut: mostly<string | undefined>(undefined, undefined, "yes"),
    uuid: mostly<string | undefined>(uuid, other, nil, nil, undefined),
    seqno: fc.constantFrom("-1", "5", "6", "7"),
    safe_to_bootstrap: mostly("0", "1"),
  }),
  found: fc.record({ uuid: mostly(uuid, other, nil), seqno: fc.constantFrom(5, 6, 7, 5, 6, 7, -1) }),
  marks: fc.record({ hasHadData: mostly(true, true, true, false), left: mostly(false, false, false, true) }),
});
type Disk = typeof disks extends fc.Arbitrary<infer T> ? T : never;

/** Returns the status that `observe` would report for this disk. */
function sightOf({ files, found, marks }: Disk): Status {
  const data = classifyDataDirectory(files, marks.hasHadData);
  const isFound =
    hasRecoverableSeqno(data) &&
    data.seqno < 0 &&
    isNonZeroUuid(found.uuid) &&
    (found.uuid === data.uuid || !isNonZeroUuid(data.uuid));
  return {
    is: "down",
    data: (isFound ? { ...data, ...found } : data) as DataDirectoryState,
    ...readyHostStatus,
    ...marks,
  };
}

/** Returns the facts that the agent's script would print for this disk. */
const factsOf = (names: string[], { files, found, marks }: Disk) => ({
  ...files,
  position: `WSREP: Recovered position: ${found.uuid}:${found.seqno},0-1-7`,
  marker: JSON.stringify(marks),
  membership: JSON.stringify({ members: names.map((name) => [name, name]), volume: {} }),
  addresses: names.join(),
  ActiveState: "failed",
  UnitFileState: "enabled",
});

const decideAll = `from protocol import Memory, decide
from report import report_of
def outcome(cluster):
    reports = {name: report_of(name, facts) for name, facts in cluster.items()}
    opens = [name for name, me in reports.items() if decide(me, reports, Memory(), 0).action == "promise"]
    return {"opens": opens, "isFit": not any(report["unfit"] for report in reports.values())}
result = [outcome(cluster) for cluster in given]`;

function orRefused<T>(decide: () => T): T | undefined {
  try {
    return decide();
  } catch (error) {
    if (error instanceof Refused) return undefined;
    throw error;
  }
}

describe("the member that Galera's recovery agent chooses", function () {
  this.timeout(120_000);
  const modules = modulesOfSuite();

  it("is the planner's choice, and is none where the planner refuses, in 5,000 generated outages", async () => {
    const clusters = fc.sample(fc.array(disks, { minLength: 1, maxLength: 5 }), { numRuns: 5000, seed: 1 });
    const byName = <T>(cluster: Disk[], value: (disk: Disk) => T) =>
      Object.fromEntries(named(cluster.length).map((name, index) => [name, value(cluster[index]!)]));
    const outcomes = await modules().evaluate<{ opens: string[]; isFit: boolean }[]>(
      decideAll,
      clusters.map((cluster) => byName(cluster, (disk) => factsOf(named(cluster.length), disk))),
    );
    const counts = { chosen: 0, refused: 0, unfit: 0 };
    for (const [index, { opens, isFit }] of outcomes.entries()) {
      const observed = byName(clusters[index]!, sightOf);
      const context = JSON.stringify(observed);
      if (!isFit) {
        deepEqual(opens, [], context);
        counts.unfit += 1;
        continue;
      }
      const start = orRefused(() => chooseBootstrapMember(Object.entries(observed)));
      deepEqual(opens, start ? [start.on] : [], context);
      const [first] = orRefused(() => plan({ members: Object.keys(observed) }, observed)) ?? [];
      equal(first && `${first.do} ${first.on.join()}`, start && `recover ${start.on}`, context);
      counts[start ? "chosen" : "refused"] += 1;
    }
    ok(Math.min(...Object.values(counts)) > 400, JSON.stringify(counts));
  });
});
