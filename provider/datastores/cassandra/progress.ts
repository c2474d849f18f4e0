import { createTaskTotal, type ProgressCounters } from "../../waiting";
import type { Guest } from "../../guest/guest";
import { readNodetoolOutput } from "./nodetool";

type Tasks = [task: string, done: number][];

/** Parses `nodetool netstats` into the bytes that each stream has transferred. Streams are listed by plan and peer. */
export function parseStreams(netstats: string): Tasks {
  let [plan, peer] = ["", ""];
  return netstats.split("\n").flatMap((line): Tasks => {
    const [, direction, bytes] = /^\s+(Receiving|Sending) .* Already .*, (\d+) bytes total/.exec(line) ?? [];
    if (direction !== undefined) return [[`${plan} ${peer} ${direction}`, Number(bytes)]];
    if (/^\S/.test(line)) plan = line;
    else if (/^ {1,4}\S/.test(line)) peer = line.trim();
    return [];
  });
}

/**
 * Parses `nodetool compactionstats` into the work that each maintenance task has done: a validation for a repair, a
 * cleanup, an upgrade, or the building of an index or view. Ordinary compactions are left out, because clients cause
 * them.
 */
export const parseMaintenanceTasks = (compactionstats: string): Tasks =>
  [
    ...compactionstats.matchAll(
      /^([0-9a-f-]{36}) +(?:Validation|Cleanup|Upgrade sstables|Secondary index build|View build) +\S+ +\S+ +(\d+) /gm,
    ),
  ].map(([, id = "", done]) => [id, Number(done)]);

/**
 * Returns a function that measures the streams and maintenance tasks of these members. Disk I/O would not do, because a
 * member receives clients' writes even while it joins or leaves.
 */
export function createProgressMeter(...guests: Guest[]): () => Promise<ProgressCounters> {
  const [streamed, processed] = [createTaskTotal(), createTaskTotal()];
  const read = async (query: "netstats" | "compactionstats", parse: (output: string) => Tasks): Promise<Tasks> => {
    const readOn = async (guest: Guest): Promise<Tasks> =>
      parse(await readNodetoolOutput(query, guest)).map(([task, done]) => [`${guest.name} ${task}`, done]);
    return (await Promise.all(guests.map(readOn))).flat();
  };
  return async () => {
    const counters = {
      "KiB streamed": Math.ceil(streamed(await read("netstats", parseStreams)) / 1024),
      "KiB processed": Math.ceil(processed(await read("compactionstats", parseMaintenanceTasks)) / 1024),
    };
    return Object.fromEntries(Object.entries(counters).filter(([, value]) => value > 0));
  };
}
