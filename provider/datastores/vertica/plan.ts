import { namesOf, namesWhere } from "../../member/sight";
import { situationOf } from "../../member/situation";
import { announced, idle, oneByOne, together, told, type Step } from "../../planning/step";
import { rest } from "../../planning/stopping";
import { nothingDue, type Wanted } from "../../planning/topology";
import { only } from "../../security/authorities";
import { model } from "./memory";
import { changeInTurn, outage } from "./restarts";
import { hostsOf, isHeld, nodesOf, outdatedOf, unsafe, type Case } from "./rules";
import { answering, evidence, holdsData, isBegun, ups, type Sight, type Up } from "./sight";

export type Do =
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
export function plan(wanted: Wanted, seen: Record<string, Sight>): Step<Do>[] {
  const situation = { ...situationOf(wanted, seen, model.afterServerReplaced), wanted };
  const { counted } = situation;
  // What a tool has done so far, or a node that starts, is no state to plan from.
  const unsettled = namesWhere(answering(counted), ({ is, busy }) => busy === true || is === "starting");
  if (unsettled.length > 0) return [...together("wait", unsettled), ...lookAgain(situation)];
  if (wanted.state === "stopped") {
    const isIn = ({ is }: Sight) => is === "up";
    return rest({
      members: wanted.members,
      sights: counted,
      evidence: evidence(counted),
      isIn,
      inOrder: (all) => [all],
    });
  }
  const refusal = unsafe(situation);
  if (refusal) throw refusal;
  if (!isBegun(counted)) return create(situation);
  const [up] = ups(counted);
  return up ? change(situation, up) : startAll(situation);
}

/** Announces a look at the cluster, and what is due after that. */
function lookAgain(situation: Case): Step<Do>[] {
  const { wanted, staying, leaving, counted } = situation;
  const { due = nothingDue } = wanted;
  const runs = (name: string) => ups(staying).some(([other]) => other === name);
  return announced({
    verify: true,
    bootstrap: !isBegun(counted),
    hold: wanted.state === "stopped" || (!isHeld(counted) && outdatedOf(situation).length > 0),
    clean: answering(staying).some(([, { left }]) => left),
    restart: ups(staying).some(([, { current, settings }]) => !current || settings !== undefined),
    resize: Object.keys(due.resize).some(runs),
    rebuild: Object.keys(due.rebuild).some(runs),
    leave: leaving.length > 0,
  });
}

/**
 * Gives servers of members that are down what is due, and all hosts their packages, volumes and files. `upgraded` get the
 * wanted release in place of another. The installer needs all hosts, also those that are to leave.
 */
function prepare(situation: Case, upgraded: string[], out: string[]): Step<Do>[] {
  const { wanted, counted, idle: down } = situation;
  const { due = nothingDue } = wanted;
  const hosts = hostsOf(situation.counted);
  const guests = answering(counted).filter(
    ([name, sight]) => wanted.members.includes(name) || hosts.includes(name) || holdsData(sight),
  );
  const bare = namesWhere(guests, ({ installed, unheld }, name) => !installed || !!unheld || upgraded.includes(name));
  const isEnrolled = ({ enrolled, hosts: known = [] }: (typeof guests)[number][1], name: string) =>
    enrolled && known.includes(name) && ![...upgraded, ...out].includes(name);
  return [
    ...idle("rebuild", down.toRebuild, due.rebuild),
    ...idle("resize", down.toResize, due.resize),
    ...together("install", bare).map((step) => ({ ...step, ...(upgraded.length > 0 && { words: wanted.version }) })),
    ...together(
      "mount",
      namesWhere(guests, ({ mounted }) => !mounted),
    ).map((step) => ({ ...step, ...told("volume", counted) })),
    ...together(
      "configure",
      namesWhere(guests, ({ configured }) => !configured),
    ),
    ...together("clean", out),
    ...together(
      "enrol",
      namesWhere(guests, (sight, name) => !isEnrolled(sight, name)),
    ),
  ];
}

/** Wanted members whose volumes say that they left. */
const returned = ({ staying }: Case): string[] => namesWhere(answering(staying), ({ left }) => left);

/** Creates the database. What a run that was cut has made of one is set aside: no client could log in to it. */
function create(situation: Case): Step<Do>[] {
  const { members } = situation.wanted;
  const hosts = hostsOf(situation.counted);
  return [
    ...prepare(situation, outdatedOf(situation), returned(situation)),
    { do: "bootstrap", on: members },
    { do: "secure", on: members.slice(0, 1) },
    ...oneByOne(
      "leave",
      namesOf(situation.leaving).filter((name) => hosts.includes(name)),
    ),
    { do: "verify", on: members },
  ];
}

/** Starts a database that is down, with all nodes that have data. What else it needs is seen once it runs. */
function startAll(situation: Case): Step<Do>[] {
  const { wanted, counted } = situation;
  const nodes = nodesOf(counted);
  const on = namesWhere(counted, (sight, name) => nodes.includes(name) && holdsData(sight));
  const outdated = outdatedOf(situation);
  const start: Step<Do> =
    wanted.recovery && !isHeld(counted)
      ? { do: "recover", on, words: "only if it starts no other way: commits after the last good epoch are given up" }
      : { do: "start", on, what: "all" };
  // Only a database that was stopped in order gets another release, and new hosts would bring that.
  if (outdated.length > 0 && !isHeld(counted)) return [start, ...lookAgain(situation)];
  return [...prepare(situation, outdated, returned(situation)), start, ...lookAgain(situation)];
}

/** Brings a database that runs to what is wanted. Vertica adds and removes nodes only while all are up: that comes first. */
function change(situation: Case, [teller, view]: [string, Up]): Step<Do>[] {
  const { wanted, staying, counted } = situation;
  const nodes = Object.keys(view.nodes);
  const joining = wanted.members.filter((name) => !nodes.includes(name));
  const halfOut = joining.filter((name) => view.listed?.includes(name));
  if (halfOut.length > 0)
    return [
      ...oneByOne("leave", halfOut).map((step) => ({ ...step, words: "it joins anew" })),
      ...announced({ clean: true, verify: true }),
    ];

  const out = namesWhere(
    answering(staying),
    (sight, name) => joining.includes(name) && (sight.hasHadData || holdsData(sight)),
  );
  const lost = namesWhere(counted, (sight, name) => nodes.includes(name) && !holdsData(sight));
  const kSafety = view.kSafety?.is ?? (nodes.length < 3 ? 0 : 1);
  // New nodes need a certificate with their addresses at once. Those that leave keep theirs as long as they serve.
  const isAnyNew = joining.length + lost.length > 0;
  const isAnyLeaving = nodes.some((name) => !wanted.members.includes(name));
  const secure = together("secure", wanted.members.slice(0, 1)).map((step) => ({
    ...step,
    ...told("passwords", counted),
  }));
  const steps = [
    ...bringUp(situation, nodes, out),
    ...oneByOne("join", lost).map((step) => ({ ...step, words: "gets all rows from its buddies" })),
    ...grow(situation, [teller, view], { joining, lost }),
    ...secure.filter(() => isAnyNew || (!isAnyLeaving && isUnsecured(situation))),
    ...changeInTurn(situation, [...nodes, ...joining], kSafety),
    ...shrink(situation, [teller, view]),
    ...secure.filter(() => !isAnyNew && isAnyLeaving),
  ];
  const isUntidy = answering(staying).some(([, { held }]) => held);
  return steps.length > 0 || isUntidy ? [...steps, { do: "verify", on: wanted.members }] : [];
}

const isUnsecured = ({ wanted, staying }: Case): boolean =>
  ups(staying).some(
    ([, { secured, authorities = only }]) => !secured || authorities.join() !== (wanted.authorities ?? only).join(),
  );

/** Prepares all hosts, and starts the nodes that are down. Another release comes to all at once. */
function bringUp(situation: Case, nodes: string[], out: string[]): Step<Do>[] {
  const { wanted, counted } = situation;
  const down = namesWhere(counted, (sight, name) => nodes.includes(name) && sight.is === "down" && holdsData(sight));
  const outdated = outdatedOf(situation);
  if (!outdated.some((name) => nodes.includes(name)))
    return [...prepare(situation, outdated, out), ...together("start", down)];
  return [
    ...together("start", down),
    ...together("fetch", outdated),
    ...outage(nodes, `all have ${wanted.version}`),
    ...prepare(situation, outdated, out),
    { do: "start", on: nodes, what: "all" },
  ];
}

/** Adds the wanted nodes, and gives them their share of the rows. The licence comes first: it limits their number. */
function grow(
  { staying, counted }: Case,
  [teller, view]: [string, Up],
  { joining, lost }: Record<"joining" | "lost", string[]>,
): Step<Do>[] {
  const on = [teller];
  const isAnyNew = joining.length + lost.length > 0;
  const unfilled = namesWhere(
    answering(staying),
    ({ hasHadData }, name) => !hasHadData || joining.includes(name) || view.ephemeral.includes(name),
  );
  const isUntuned = ups(staying).some(([, { tuned }]) => !tuned);
  const tune: Step<Do> = { do: "tune", on, ...told("settings", counted) };
  return [
    isUntuned && tune,
    ...oneByOne("join", joining),
    isAnyNew && { do: "tune" as const, on },
    ...together("rebalance", unfilled),
  ].filter((step) => step !== false);
}

/** Members that are no longer wanted hand over their rows, and leave. K-safety falls before that, and rises after it. */
function shrink(situation: Case, [teller, view]: [string, Up]): Step<Do>[] {
  const { wanted, leaving } = situation;
  const hosts = hostsOf(situation.counted);
  const leavers = namesOf(leaving).filter((name) => name in view.nodes || hosts.includes(name));
  const { is = 0, wanted: to = is } = view.kSafety ?? {};
  const protect = (isDue: boolean, on: string): Step<Do>[] =>
    isDue ? [{ do: "protect", on: [on], words: `K-safety from ${is} to ${to}` }] : [];
  return [
    ...protect(to < is, teller),
    ...together(
      "drain",
      leavers.filter((name) => name in view.nodes),
    ).map((step) => ({ ...step, words: "their rows go to the others" })),
    ...oneByOne("leave", leavers),
    ...protect(to > is, wanted.members[0]!),
  ];
}

/** How many members may be away at a time, and why no more. */
export const mayBeAway = (): { most: number; because: string } => ({
  most: 1,
  because: "with a node and its buddy away the database stops",
});
