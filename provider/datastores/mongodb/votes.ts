import { eventually } from "../../eventually";
import type { Member } from "../../planning/spec";
import { hostOf, type MongoDb } from "./configuration";
import { gateSeconds, primaryOf } from "./gates";
import { toldOn, type Config, type Configured, type Entry } from "./replication";
import { groupOf } from "./roles";
import { ask, attempt, succeeded, type Reply } from "./shell";

/** What a member is in the configuration of its replica set. */
export type Seat = "none" | "without a vote" | "with a vote";

export function seatOf({ members }: Config, member: Member): Seat {
  const entry = members.find(({ host }) => host === hostOf(member));
  if (!entry) return "none";
  return entry.votes > 0 ? "with a vote" : "without a vote";
}

/** The next version of a configuration, in which a member has this seat. All else stays as people have set it. */
function withSeat({ term: _, ...config }: Config, member: Member, seat: Seat): Config {
  const host = hostOf(member);
  const others = config.members.filter((entry) => entry.host !== host);
  const votes = seat === "with a vote" ? 1 : 0;
  const own: Entry = {
    _id: Math.max(...config.members.map(({ _id }) => _id)) + 1,
    ...config.members.find((entry) => entry.host === host),
    ...{ host, votes, priority: votes },
  };
  return { ...config, version: config.version + 1, members: seat === "none" ? others : [...others, own] };
}

/** Why a server refuses a configuration for now. */
const passing = [
  "NotWritablePrimary",
  "InterruptedDueToReplStateChange",
  "ConfigurationInProgress",
  "CurrentConfigNotCommittedYet",
  "MaxTimeMSExpired",
];

/**
 * Gives a member a seat in its replica set, never by force. Ends once most voters have the new configuration and all
 * writes that were acknowledged under the former. `by` is a member of the set that can be reached.
 */
export async function seat(cluster: MongoDb, member: Member, wanted: Seat, by = member.name): Promise<void> {
  const { log } = await cluster.guest(by);
  const what = wanted === "none" ? "without" : `with ${member.name}`;
  const goal = `${groupOf(by)} to be ${what} ${wanted === "none" ? member.name : wanted}`;
  await eventually(goal, { seconds: gateSeconds, every: 1000, log }, async () => {
    const { guest, config } = await primaryOf(cluster, by);
    if (seatOf(config, member) !== wanted) {
      const command = { replSetReconfig: withSeat(config, member, wanted), maxTimeMS: 60_000 };
      const reply = await attempt(guest, command);
      if (passing.includes(reply.codeName ?? "")) return reply.errmsg!;
      succeeded(guest, command, reply);
    }
    const [now] = await ask<[Configured]>(guest, { replSetGetConfig: 1, commitmentStatus: true });
    return (now.commitmentStatus === true && seatOf(now.config!, member) === wanted) || "it is not committed yet";
  });
}

/** Has another member take over from this one, if it is primary and not the only voter. It is never forced to. */
export async function stepDown(cluster: MongoDb, { name }: Member): Promise<void> {
  const guest = await cluster.guest(name);
  await eventually(`another to take over from ${name}`, { seconds: gateSeconds, log: guest.log }, async () => {
    const { state, status, config } = await toldOn(guest);
    if (state === undefined) return status.errmsg!;
    if (state !== "primary" || config?.members.filter(({ votes }) => votes > 0).length === 1) return true;
    const { errmsg } = await attempt<Reply>(guest, { replSetStepDown: 120, secondaryCatchUpPeriodSecs: 10 });
    return errmsg ?? "it has stepped down";
  });
  await primaryOf(cluster, name);
}
