import { offlineServerSteps, together, noteFor, type Step } from "../planning/step";
import { noServerChanges, type PendingServerChanges, type Desired } from "../planning/spec";
import { hopsOf, installs, withHops, type MajorUpgrade, type UpgradePaths } from "../planning/versions";
import { configures, defaultAuthorities } from "../security/authorities";
import { namesWhere, type MemberStatus, type Prepared, type Statuses } from "./status";
import type { Membership } from "./membership";

/** What the phases of a plan go by, whatever the database, once nothing forbids one. */
export interface PlanContext<Status> extends Membership<Status> {
  desired: Desired;
  observed: Record<string, Status>;
  /** Members that get another major version. */
  upgrades: Record<string, MajorUpgrade>;
  /** What members' servers are to be given, with the words of `hop`. */
  pending: PendingServerChanges;
}

/** Adds to a situation which members get another major version. Throws `Refused` where that may not be. */
export function planContextOf<Status extends MemberStatus>(
  desired: Desired,
  observed: Record<string, Status>,
  membership: Membership<Status>,
  hops: UpgradePaths,
): PlanContext<Status> {
  const { members, version, pending = noServerChanges } = desired;
  const hop = hopsOf(version, answering(members, observed), pending, hops);
  return { ...membership, desired, observed, upgrades: hop, pending: withHops(pending, hop) };
}

/** The members whose guests answer. */
const answering = (members: string[], observed: Record<string, MemberStatus>): Statuses<Prepared> =>
  members.flatMap((name): Statuses<Prepared> => {
    const status = observed[name];
    return status && "installed" in status ? [[name, status]] : [];
  });

/** Whether a member's server is still to get another image: its packages, and all that these do, wait for that. */
export const waitsForImage = (
  { pending, idle: down }: Pick<PlanContext<unknown>, "pending" | "idle">,
  name: string,
): boolean => name in pending.rebuild && !down.toRebuild.includes(name);

/** What a datastore says of its members, so that their guests can be prepared. */
interface Guests<Status> {
  /** Members whose guests are to be prepared. */
  guests: Statuses<Prepared>;
  /** Members whose packages are installed one after another, for that may start their servers anew. */
  inTurn?: string[];
  /** Whether a member runs, or would again after a boot. */
  mayRun(status: Status): boolean;
  /** Says in words what was seen. */
  evidence(statuses: Statuses<Status>): string;
}

/** Gives servers of members that are down what is due, and all members their packages, volumes and files. */
export function prepareMembers<Status extends MemberStatus>(
  context: PlanContext<Status>,
  { guests, inTurn = [], mayRun, evidence }: Guests<Status>,
): Step<"rebuild" | "resize" | "install" | "mount" | "configure">[] {
  const { desired, counted, upgrades: hop, pending, idle: down } = context;
  const bare = namesWhere(
    guests,
    ({ installed, unheld }, name) => (!installed || unheld === true) && !waitsForImage(context, name),
  );
  const unmounted = namesWhere(guests, ({ mounted }) => !mounted);
  return [
    ...offlineServerSteps("rebuild", down.toRebuild, pending.rebuild),
    ...offlineServerSteps("resize", down.toResize, pending.resize),
    ...installs(
      bare.filter((name) => !inTurn.includes(name)),
      hop,
    ),
    ...bare.filter((name) => inTurn.includes(name)).flatMap((name) => installs([name], hop)),
    ...together("mount", unmounted).map((step) => ({ ...step, ...noteFor("volume", counted) })),
    ...configures(
      desired.authorities ?? defaultAuthorities,
      counted.filter(([name, status]) => desired.members.includes(name) || mayRun(status)),
      (holds) => namesWhere(guests, holds),
      { settings: noteFor("settings", counted).note, evidence: evidence(counted) },
    ),
  ];
}

/**
 * A restart of each, a round; where its server is to have another flavor a resize, which is one too; where it is to
 * have another image a rebuild, after which nothing but its volume is as before: its guest is prepared anew, and it
 * comes back by these acts.
 */
export const restartsOf = <Action extends string>(
  on: string[],
  { upgrades: hop, pending: { resize, rebuild } }: Pick<PlanContext<unknown>, "upgrades" | "pending">,
  comesBack: (name: string) => Step<Action>[],
): Step<Action | "restart" | "resize" | "rebuild" | "install" | "mount" | "configure">[][] =>
  on.map((name) => {
    if (rebuild[name] !== undefined)
      return [
        { do: "rebuild", on: [name], note: rebuild[name] },
        ...offlineServerSteps("resize", name in resize ? [name] : [], resize),
        ...installs([name], hop),
        { do: "mount", on: [name] },
        { do: "configure", on: [name] },
        ...comesBack(name),
      ];
    return [
      resize[name] === undefined ? { do: "restart", on: [name] } : { do: "resize", on: [name], note: resize[name] },
    ];
  });
