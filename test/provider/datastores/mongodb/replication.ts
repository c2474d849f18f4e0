import { memberGroupNameOf } from "../../../../provider/datastores/mongodb/roles";
import { isServingClients, runningMembers, type RunningStatus } from "../../../../provider/datastores/mongodb/status";
import { startEmpty, type Seen } from "./server";

/** Returns the running members of a replica set. */
const viewsOf = (observed: Seen, group: string): [string, RunningStatus][] =>
  runningMembers(Object.entries(observed)).filter(
    ([name, view]) => memberGroupNameOf(name) === group && view.set !== undefined,
  );

const primaryOf = (observed: Seen, group: string): [string, RunningStatus] | undefined =>
  viewsOf(observed, group).find(([, { state }]) => state === "primary");

/** Makes each set agree on its members, and elect a primary if a majority of its voters are up. */
export function settle(observed: Seen): void {
  for (const group of new Set(Object.keys(observed).map(memberGroupNameOf))) {
    const views = viewsOf(observed, group);
    const teller = primaryOf(observed, group) ?? views.find(([, { state }]) => state !== "removed");
    if (!teller) continue;
    const { voters, others, sharding } = teller[1];
    for (const [name, view] of views) {
      const isIn = [...voters, ...others].includes(name);
      Object.assign(view, isIn ? { voters, others, ...(sharding && { sharding }) } : { state: "removed" });
    }
    elect(views, teller[0]);
  }
}

function elect(views: [string, RunningStatus][], first: string): void {
  const { voters, others } = views.find(([name]) => name === first)![1];
  const able = views.filter(([name, view]) => voters.includes(name) && isServingClients(view));
  const leader = able.find(([, { state }]) => state === "primary") ?? able[0];
  for (const [, view] of able) {
    view.state = "secondary";
    delete view.away;
  }
  if (!leader || able.length <= voters.length / 2) return;
  leader[1].state = "primary";
  const away = [...voters, ...others].filter((name) => !views.some(([other]) => other === name));
  if (away.length > 0) leader[1].away = away;
}

/** One change to a set's members or votes. */
type Change = { remove: string } | { add: string } | { vote: string } | { silence: string };

/** Reconfigures a set as MongoDB does: on the primary, one vote at a time, and only with a majority. */
export function reconfigure(observed: Seen, group: string, change: Change): void {
  const primary = primaryOf(observed, group);
  if (!primary) throw new Error(`${group} has no primary: it is not reconfigured`);
  const [leader, { voters, others }] = primary;
  const next = changed({ voters, others }, change);
  if (![...next.voters, ...next.others].includes(leader)) throw new Error(`${leader} does not remove itself`);
  const votes = [...new Set([...voters, ...next.voters])].filter(
    (name) => voters.includes(name) !== next.voters.includes(name),
  );
  if (votes.length > 1) throw new Error(`${group} changes only one vote at a time, not ${votes.join(", ")}`);
  if (next.voters.length > 7) throw new Error(`${group} has seven votes at most`);
  const [vote] = votes;
  if (vote !== undefined && next.voters.includes(vote) && !isServingClients(observed[vote]!))
    throw new Error(`${vote} has not all data: it gets no vote`);
  for (const all of [voters, next.voters])
    if (
      all.filter((name) => isServingClients(observed[name] ?? { is: "unreachable", why: "" })).length <=
      all.length / 2
    )
      throw new Error(`${group} waits in vain for most of ${all.join(", ")}`);
  Object.assign(primary[1], next);
  settle(observed);
}

type Config = Pick<RunningStatus, "voters" | "others">;

function changed({ voters, others }: Config, change: Change): Config {
  const [[act, name]] = Object.entries(change) as [[string, string]];
  const rest = { voters: voters.filter((each) => each !== name), others: others.filter((each) => each !== name) };
  if (act === "remove") return rest;
  return act === "vote" ? { ...rest, voters: [...rest.voters, name] } : { ...rest, others: [...rest.others, name] };
}

/** Makes another member take over from a primary, if the set has one. The step-down is never forced. */
export function stepDown(observed: Seen, name: string): void {
  const self = observed[name]!;
  if (self.is !== "up" || self.state !== "primary" || self.voters.length === 1) return;
  const heir = viewsOf(observed, memberGroupNameOf(name)).find(
    ([other, view]) => other !== name && self.voters.includes(other) && isServingClients(view),
  );
  if (!heir) throw new Error(`${name} does not step down: nobody could take over`);
  self.state = "secondary";
  heir[1].state = "primary";
  settle(observed);
}

/** Returns the stages of a join. A voter that lost its data first loses its vote. */
export function stagesOf(observed: Seen, name: string): ((observed: Seen) => void)[] {
  const group = memberGroupNameOf(name);
  const primary = primaryOf(observed, group);
  if (!primary) throw new Error(`${group} has no primary: ${name} does not join`);
  const [, { set, voters, others, sharding }] = primary;
  return [
    (now) => now[name]!.is === "down" && voters.includes(name) && reconfigure(now, group, { silence: name }),
    (now) => startEmpty(now, name),
    (now) => {
      if (![...voters, ...others].includes(name)) reconfigure(now, group, { add: name });
      const self = now[name] as RunningStatus;
      if (!isServingClients(self)) Object.assign(self, { state: "syncing", set });
      settle(now);
    },
    (now) => {
      Object.assign(now[name]!, { state: "secondary", ...(sharding && { sharding }) });
      settle(now);
    },
    (now) => reconfigure(now, group, { vote: name }),
    (now) => void Object.assign(now[name]!, { hasHadData: true, left: false }),
  ];
}

/** Brings a member into its set, with all data and a vote. */
export function enter(observed: Seen, name: string): void {
  for (const stage of stagesOf(observed, name)) stage(observed);
}
