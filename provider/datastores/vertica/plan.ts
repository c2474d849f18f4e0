import { namesOf, namesWhere } from "../../member/status";
import { membershipOf } from "../../member/membership";
import { announced, offlineServerSteps, oneByOne, together, noteFor, type Step } from "../../planning/step";
import { planShutdown } from "../../planning/stopping";
import { noServerChanges, type Desired } from "../../planning/spec";
import { defaultAuthorities } from "../../security/authorities";
import { model } from "./model";
import { changeInTurn, outage } from "./restarts";
import { hostsOf, isHeld, nodesOf, outdatedOf, checkSafety, type Case } from "./rules";
import {
  answering,
  describeMembers,
  holdsData,
  isBegun,
  runningMembers,
  type Status,
  type RunningStatus,
} from "./status";

export type Action =
  /** Waits until what an earlier run or a boot has begun there has ended. */
  | "wait"
  /** Brings the package to a member and checks it, while the database still runs. */
  | "fetch"
  | "install"
  | "mount"
  | "configure"
  | "clean"
  /** Has Vertica's installer make these members hosts of the cluster. */
  | "enrol"
  /** Creates the database, and marks its volumes. */
  | "bootstrap"
  /** Starts nodes on what they have: the whole database if `what` is `all`. */
  | "start"
  /** Starts the database from its last good epoch, as a person has decided. */
  | "recover"
  /** Gives the database its licence and its parameters. */
  | "tune"
  /** Adds a node to the database. One that it has already gets its rows from its buddies. */
  | "join"
  /** Deals all rows anew, so that these members hold their share, and marks their volumes. */
  | "rebalance"
  /** Gives the database the wanted K-safety. */
  | "protect"
  /** Gives the database its certificate, its rules for logins and its password. */
  | "secure"
  | "restart"
  | "resize"
  | "rebuild"
  /** Moves all rows of these members to the others. */
  | "drain"
  | "leave"
  | "hold"
  | "verify";

/** Pure: the steps from what is seen to a database on the wanted members. */
export function plan(desired: Desired, observed: Record<string, Status>): Step<Action>[] {
  const membership = { ...membershipOf(desired, observed, model.afterServerReplaced), wanted: desired };
  const { counted } = membership;
  // What a tool has done so far, or a node that starts, is no state to plan from.
  const unsettled = namesWhere(answering(counted), ({ is, busy }) => busy === true || is === "starting");
  if (unsettled.length > 0) return [...together("wait", unsettled), ...lookAgain(membership)];
  if (desired.state === "stopped") {
    const isIn = ({ is }: Status) => is === "up";
    return planShutdown({
      members: desired.members,
      sights: counted,
      evidence: describeMembers(counted),
      isIn,
      inOrder: (all) => [all],
    });
  }
  const refusal = checkSafety(membership);
  if (refusal) throw refusal;
  if (!isBegun(counted)) return create(membership);
  const [up] = runningMembers(counted);
  return up ? change(membership, up) : startAll(membership);
}

/** Announces a look at the cluster, and what is due after that. */
function lookAgain(membership: Case): Step<Action>[] {
  const { wanted: desired, staying, leaving, counted } = membership;
  const { pending = noServerChanges } = desired;
  const runs = (name: string) => runningMembers(staying).some(([other]) => other === name);
  return announced({
    verify: true,
    bootstrap: !isBegun(counted),
    hold: desired.state === "stopped" || (!isHeld(counted) && outdatedOf(membership).length > 0),
    clean: answering(staying).some(([, { left }]) => left),
    restart: runningMembers(staying).some(([, { current, settings }]) => !current || settings !== undefined),
    resize: Object.keys(pending.resize).some(runs),
    rebuild: Object.keys(pending.rebuild).some(runs),
    leave: leaving.length > 0,
  });
}

/**
 * Gives servers of members that are down what is due, and all hosts their packages, volumes and files. `upgraded` get the
 * wanted release in place of another. The installer needs all hosts, also those that are to leave.
 */
function prepare(membership: Case, upgraded: string[], out: string[]): Step<Action>[] {
  const { wanted: desired, counted, idle: down } = membership;
  const { pending = noServerChanges } = desired;
  const hosts = hostsOf(membership.counted);
  const guests = answering(counted).filter(
    ([name, status]) => desired.members.includes(name) || hosts.includes(name) || holdsData(status),
  );
  const bare = namesWhere(guests, ({ installed, unheld }, name) => !installed || !!unheld || upgraded.includes(name));
  const isEnrolled = ({ enrolled, hosts: known = [] }: (typeof guests)[number][1], name: string) =>
    enrolled && known.includes(name) && ![...upgraded, ...out].includes(name);
  return [
    ...offlineServerSteps("rebuild", down.toRebuild, pending.rebuild),
    ...offlineServerSteps("resize", down.toResize, pending.resize),
    ...together("install", bare).map((step) => ({ ...step, ...(upgraded.length > 0 && { note: desired.version }) })),
    ...together(
      "mount",
      namesWhere(guests, ({ mounted }) => !mounted),
    ).map((step) => ({ ...step, ...noteFor("volume", counted) })),
    ...together(
      "configure",
      namesWhere(guests, ({ configured }) => !configured),
    ),
    ...together("clean", out),
    ...together(
      "enrol",
      namesWhere(guests, (status, name) => !isEnrolled(status, name)),
    ),
  ];
}

/** Wanted members whose volumes say that they left. */
const returned = ({ staying }: Case): string[] => namesWhere(answering(staying), ({ left }) => left);

/** Creates the database. What a run that was cut has made of one is set aside: no client could log in to it. */
function create(membership: Case): Step<Action>[] {
  const { members } = membership.wanted;
  const hosts = hostsOf(membership.counted);
  return [
    ...prepare(membership, outdatedOf(membership), returned(membership)),
    { do: "bootstrap", on: members },
    { do: "secure", on: members.slice(0, 1) },
    ...oneByOne(
      "leave",
      namesOf(membership.leaving).filter((name) => hosts.includes(name)),
    ),
    { do: "verify", on: members },
  ];
}

/** Starts a database that is down, with all nodes that have data. What else it needs is seen once it runs. */
function startAll(membership: Case): Step<Action>[] {
  const { wanted: desired, counted } = membership;
  const nodes = nodesOf(counted);
  const on = namesWhere(counted, (status, name) => nodes.includes(name) && holdsData(status));
  const outdated = outdatedOf(membership);
  const start: Step<Action> =
    desired.recovery && !isHeld(counted)
      ? { do: "recover", on, note: "only if it starts no other way: commits after the last good epoch are given up" }
      : { do: "start", on, argument: "all" };
  // Only a database that was stopped in order gets another release, and new hosts would bring that.
  if (outdated.length > 0 && !isHeld(counted)) return [start, ...lookAgain(membership)];
  return [...prepare(membership, outdated, returned(membership)), start, ...lookAgain(membership)];
}

/** Brings a database that runs to what is wanted. Vertica adds and removes nodes only while all are up: that comes first. */
function change(membership: Case, [teller, view]: [string, RunningStatus]): Step<Action>[] {
  const { wanted: desired, staying, counted } = membership;
  const nodes = Object.keys(view.nodes);
  const joining = desired.members.filter((name) => !nodes.includes(name));
  const halfOut = joining.filter((name) => view.listed?.includes(name));
  if (halfOut.length > 0)
    return [
      ...oneByOne("leave", halfOut).map((step) => ({ ...step, note: "it joins anew" })),
      ...announced({ clean: true, verify: true }),
    ];

  const out = namesWhere(
    answering(staying),
    (status, name) => joining.includes(name) && (status.hasHadData || holdsData(status)),
  );
  const lost = namesWhere(counted, (status, name) => nodes.includes(name) && !holdsData(status));
  const kSafety = view.kSafety?.is ?? (nodes.length < 3 ? 0 : 1);
  // New nodes need a certificate with their addresses at once. Those that leave keep theirs as long as they serve.
  const isAnyNew = joining.length + lost.length > 0;
  const isAnyLeaving = nodes.some((name) => !desired.members.includes(name));
  const secure = together("secure", desired.members.slice(0, 1)).map((step) => ({
    ...step,
    ...noteFor("passwords", counted),
  }));
  const steps = [
    ...bringUp(membership, nodes, out),
    ...oneByOne("join", lost).map((step) => ({ ...step, note: "gets all rows from its buddies" })),
    ...grow(membership, [teller, view], { joining, lost }),
    ...secure.filter(() => isAnyNew || (!isAnyLeaving && isUnsecured(membership))),
    ...changeInTurn(membership, [...nodes, ...joining], kSafety),
    ...shrink(membership, [teller, view]),
    ...secure.filter(() => !isAnyNew && isAnyLeaving),
  ];
  const isUntidy = answering(staying).some(([, { held }]) => held);
  return steps.length > 0 || isUntidy ? [...steps, { do: "verify", on: desired.members }] : [];
}

const isUnsecured = ({ wanted: desired, staying }: Case): boolean =>
  runningMembers(staying).some(
    ([, { secured, authorities = defaultAuthorities }]) =>
      !secured || authorities.join() !== (desired.authorities ?? defaultAuthorities).join(),
  );

/** Prepares all hosts, and starts the nodes that are down. Another release comes to all at once. */
function bringUp(membership: Case, nodes: string[], out: string[]): Step<Action>[] {
  const { wanted: desired, counted } = membership;
  const down = namesWhere(counted, (status, name) => nodes.includes(name) && status.is === "down" && holdsData(status));
  const outdated = outdatedOf(membership);
  if (!outdated.some((name) => nodes.includes(name)))
    return [...prepare(membership, outdated, out), ...together("start", down)];
  return [
    ...together("start", down),
    ...together("fetch", outdated),
    ...outage(nodes, `all have ${desired.version}`),
    ...prepare(membership, outdated, out),
    { do: "start", on: nodes, argument: "all" },
  ];
}

/** Adds the wanted nodes, and gives them their share of the rows. The licence comes first: it limits their number. */
function grow(
  { staying, counted }: Case,
  [teller, view]: [string, RunningStatus],
  { joining, lost }: Record<"joining" | "lost", string[]>,
): Step<Action>[] {
  const on = [teller];
  const isAnyNew = joining.length + lost.length > 0;
  const unfilled = namesWhere(
    answering(staying),
    ({ hasHadData }, name) => !hasHadData || joining.includes(name) || view.ephemeral.includes(name),
  );
  const isUntuned = runningMembers(staying).some(([, { tuned }]) => !tuned);
  const tune: Step<Action> = { do: "tune", on, ...noteFor("settings", counted) };
  return [
    isUntuned && tune,
    ...oneByOne("join", joining),
    isAnyNew && { do: "tune" as const, on },
    ...together("rebalance", unfilled),
  ].filter((step) => step !== false);
}

/** Members that are no longer wanted hand over their rows, and leave. K-safety falls before that, and rises after it. */
function shrink(membership: Case, [teller, view]: [string, RunningStatus]): Step<Action>[] {
  const { wanted: desired, leaving } = membership;
  const hosts = hostsOf(membership.counted);
  const leavers = namesOf(leaving).filter((name) => name in view.nodes || hosts.includes(name));
  const { is = 0, wanted: to = is } = view.kSafety ?? {};
  const protect = (isDue: boolean, on: string): Step<Action>[] =>
    isDue ? [{ do: "protect", on: [on], note: `K-safety from ${is} to ${to}` }] : [];
  return [
    ...protect(to < is, teller),
    ...together(
      "drain",
      leavers.filter((name) => name in view.nodes),
    ).map((step) => ({ ...step, note: "their rows go to the others" })),
    ...oneByOne("leave", leavers),
    ...protect(to > is, desired.members[0]!),
  ];
}

/** How many members may be away at a time, and why no more. */
export const disruptionLimit = (): { most: number; because: string } => ({
  most: 1,
  because: "with a node and its buddy away the database stops",
});
