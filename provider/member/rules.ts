import { Refused } from "../errors";
import { madeAnew } from "../planning/versions";
import { namesOf, namesWhere, sightsWhere, type MemberStatus, type Statuses } from "./status";
import type { Membership } from "./membership";

/** What a plan keeps to: answers what it refuses of a situation, if anything. */
export type Rule<Membership> = (membership: Membership) => Refused | undefined | false;

/** What the first of some rules refuses that forbids anything. */
export function firstRefusal<Membership>(rules: Rule<Membership>[], membership: Membership): Refused | undefined {
  for (const rule of rules) {
    const refusal = rule(membership);
    if (refusal) return refusal;
  }
  return undefined;
}

/**
 * Whether a silent member is about to be mended: it is to have other options, or a larger volume. Its old options, or a
 * full volume, may be what silenced it, and to take them back must not be refused because of them. With other options it
 * is started anew.
 */
const isMended = (status: MemberStatus): boolean =>
  status.is === "silent" && status.installed && !(status.mounted && status.configured);

/**
 * Refuses while a member is unseen, and nothing overrides that: the member may run, and a second cluster beside it would
 * lose writes. That it is gone for ever is told by the cloud, or by `forget`. `isLetInAgain` says of a
 * silent member that the plan itself makes it answer: that one forbids nothing.
 */
export function allAreSeen<Status extends MemberStatus>(
  { staying, counted }: Pick<Membership<Status>, "staying" | "counted">,
  evidenceOf: (statuses: Statuses<Status>) => string,
  isLetInAgain: (status: Status) => boolean = () => false,
): Refused | undefined {
  const desired = namesOf(staying);
  const mayAnswer = (status: Status, name: string) =>
    isLetInAgain(status) || (isMended(status) && desired.includes(name));
  const unseen = sightsWhere(
    counted,
    (status, name) => status.is === "unreachable" || (status.is === "silent" && !mayAnswer(status, name)),
  );
  if (unseen.length === 0) return undefined;

  const ways = [
    "start the server, mend its network, attach its volume or let its database answer, then run `pulumi up` again; `openstack server show` tells its state. A server that is gone for ever is deleted with `openstack server delete`; after `pulumi refresh` the next `pulumi up` makes it again over its volume",
  ];
  if (unseen.some(([, { is }]) => is === "silent"))
    ways.push(
      "If a setting keeps a server from answering, take that back in `configuration`: once a `pulumi refresh` has seen it so, that is done",
    );
  const leavers = namesWhere(unseen, (_, name) => !desired.includes(name));
  if (leavers.length > 0)
    ways.push(`A leaving member that is gone for ever is named in forget: ${JSON.stringify(leavers)}`);
  return new Refused(
    "every member and its volume must be seen before anything is changed",
    evidenceOf(unseen),
    ways.join(". "),
  );
}

/**
 * Refuses while a volume has no marker of ours, and nothing overrides that: whose its data are is not known, so neither
 * is who may decide on them.
 */
export function noVolumeIsForeign<Status extends MemberStatus>(
  statuses: Statuses<Status>,
  evidenceOf: (statuses: Statuses<Status>) => string,
): Refused | undefined {
  const foreign = sightsWhere(statuses, ({ is }) => is === "foreign");
  if (foreign.length === 0) return undefined;
  return new Refused(
    "a volume that we did not format is never touched",
    evidenceOf(foreign),
    "mend its marker if that is what is wrong; else empty the volume yourself if its data may go, or give the member another volume",
  );
}

/**
 * Refuses while data have vanished that a member once had. Started so, it would answer that there are none. `holders`
 * are the members that have all data.
 */
export function noDataVanished<Status extends MemberStatus & { data?: boolean }>(
  { counted, leaving }: Pick<Membership<Status>, "counted" | "leaving">,
  evidenceOf: (statuses: Statuses<Status>) => string,
  holders: string[],
): Refused | undefined {
  const emptied = sightsWhere(
    counted,
    (status) => status.is === "down" && status.hasHadData && status.data === false && !status.left,
  );
  if (emptied.length === 0) return undefined;
  const leavers = namesOf(emptied).filter((name) => namesOf(leaving).includes(name));
  const others = holders.filter((name) => !namesOf(emptied).includes(name));
  const ways = [
    "attach the volume that holds its data",
    others.length > 0 ? `If that is lost, ${madeAnew}` : "If that is lost, restore a backup in a new cluster",
    leavers.length > 0 &&
      `Of one that is to leave delete the server alone, and name it in forget: ${JSON.stringify(leavers)}`,
  ];
  return new Refused(
    "a member whose data vanished is not started",
    evidenceOf(emptied),
    ways.filter(Boolean).join(". "),
  );
}

/** Refuses to take a server away while other members, those of `idle`, do not serve: one more would be away. */
export function othersServe(idle: string[], evidence: string): Refused | undefined {
  if (idle.length === 0) return undefined;
  return new Refused(
    "a member's server is taken away only while all others run",
    evidence,
    `bring ${idle.join(", ")} back first, without \`replace\``,
  );
}
