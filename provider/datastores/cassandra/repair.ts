import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { allMemberNames } from "../../member/runContext";
import { findServingMembers, memberNameByAddress, waitForHealthyRing } from "./gates";
import { requireClusterInfo } from "./nodetool";
import { runNodetoolJob } from "./nodetoolJobs";
import type { CassandraContext } from "./cql";
import type { ActionHandler } from "./prepare";

/**
 * The directory that records which ranges are repaired, in one file for each lost member. A record is valid only until
 * that member is back. A reboot deletes it, which merely repeats the work.
 */
const recordDirectory = "/run/datastores/repaired";

/** The number of ranges that one command repairs. A failed run repeats at most that many. */
const rangesPerCommand = 16;

/** A token range, written as `START:END`, and the members that have its replicas. */
export interface TokenRange {
  range: string;
  replicas: string[];
}

/** Parses `nodetool describering`. The replicas are given by address. */
export const parseTokenRanges = (output: string): TokenRange[] =>
  [...output.matchAll(/start_token:(-?\d+), end_token:(-?\d+), endpoints:\[([^\]]*)\]/g)].map(
    ([, start, end, endpoints = ""]) => ({
      range: `${start}:${end}`,
      replicas: endpoints.split(",").map((endpoint) => endpoint.trim().replace(/:\d+$/, "")),
    }),
  );

/**
 * Groups the ranges that a lost member had by the member that repairs them, which must be one of their replicas. A
 * range with one remaining replica has nothing to be compared with.
 */
export function batchRangesToRepair(
  ranges: TokenRange[],
  lost: string,
  serving: string[],
): { on: string; ranges: string[] }[] {
  const batches: { on: string; ranges: string[] }[] = [];
  for (const { range, replicas } of ranges.filter((each) => each.replicas.includes(lost))) {
    const [on, second] = serving.filter((name) => replicas.includes(name));
    if (on === undefined || second === undefined) continue;
    const open = batches.find((batch) => batch.on === on && batch.ranges.length < rangesPerCommand);
    if (open) open.ranges.push(range);
    else batches.push({ on, ranges: [range] });
  }
  return batches;
}

/**
 * Repairs the token ranges of the lost member in `argument` among their remaining replicas. It first waits until the
 * serving members see each other, because a repair silently skips a member that appears to be down.
 */
export const repairRangesOfLostMember: ActionHandler = async (cluster, { name }, { argument: lost = "" }) => {
  const guest = await cluster.guest(name);
  const serving = await findServingMembers(cluster);
  const except = allMemberNames(cluster).filter((each) => !serving.includes(each));
  const record = `${recordDirectory}/${lost}`;
  const repaired = new Set((await guest.probe(sh`cat ${record} 2>/dev/null || true`)).split("\n"));
  const { copies } = await requireClusterInfo(guest);
  for (const keyspace of Object.keys(copies).filter((each) => copies[each]! > 2 && each !== "system_traces")) {
    const pending = (await readTokenRanges(cluster, guest, keyspace)).filter(
      ({ range }) => !repaired.has(`${keyspace} ${range}`),
    );
    for (const { on, ranges } of batchRangesToRepair(pending, lost, serving)) {
      await waitForHealthyRing(cluster, serving, guest, { except });
      await runNodetoolJob(
        await cluster.guest(on),
        `repair ${ranges.length} ranges of ${keyspace}`,
        repairArguments(keyspace, ranges),
      );
      await guest.run(
        sh`mkdir -p ${recordDirectory}; cat >>${record}`,
        ranges.map((range) => `${keyspace} ${range}\n`).join(""),
      );
    }
  }
};

async function readTokenRanges(cluster: CassandraContext, guest: Guest, keyspace: string): Promise<TokenRange[]> {
  const ranges = parseTokenRanges(await guest.probe(sh`nodetool describering ${keyspace}`));
  if (ranges.length === 0)
    throw new Error(`cannot read the token ranges of ${keyspace} with \`nodetool describering\` on ${guest.name}`);
  return ranges.map(({ range, replicas }) => ({
    range,
    replicas: replicas.map((each) => memberNameByAddress(cluster, each)),
  }));
}

/**
 * Returns the arguments that repair several ranges with one command. `nodetool` joins its start and end token with a
 * colon, and the server reads the result as a list of ranges.
 */
function repairArguments(keyspace: string, ranges: string[]): string[] {
  const [start = "", end = ""] = ranges.join().split(/:(?!.*:)/);
  return ["repair", "--full", "--force", "-iuk", "--start-token", start, "--end-token", end, keyspace];
}

/** Deletes the record of a member that is back, or all records. */
export const forgetRepairedRanges = (guest: Guest, member = ""): Promise<string> =>
  guest.run(sh`rm -rf ${recordDirectory}/${member === "" ? [] : member}`);
