import type { Complaint, PreflightCheck, Machine } from "./check";
import { duration } from "./duration";

/**
 * How far a clock is ahead of another, in milliseconds: at least, and at most. An answer over the network takes time.
 */
type Interval = [least: number, most: number];

/**
 * Seconds ahead of ours at which certificates begin: they are valid from a day before they were made. A member whose
 * clock is earlier trusts nobody.
 */
const certificatesStart = -24 * 3600;

/** Seconds that a member's clock may be off ours, and off that of another member. */
const oursApart = 30;
const membersApart = 1;

const mendClock = "`sudo timedatectl set-ntp true`, or mend the time service that is there";

/**
 * Members' clocks agree with ours and with each other: `NOW()` is the clock of the member that a client wrote to.
 * Clocks are taken to be apart by the least that is certain.
 */
export const clock: PreflightCheck = ({ sight: { ahead } }, _, reference) => {
  const ours = secondsAhead(ahead);
  if (ours <= certificatesStart)
    return {
      grave: true,
      rule: "a member's clock is not before the day on which its certificate begins",
      saw: `${duration(ours)} behind ours`,
      wayForward: mendClock,
    };
  if (Math.abs(ours) > oursApart)
    return {
      rule: `clocks are within ${oursApart} s of ours`,
      saw: `${apart(ours)} ours`,
      wayForward: `${mendClock}; if all members say so, mend the clock where \`pulumi\` runs`,
    };
  return reference && otherThan(reference, ahead);
};

function otherThan({ name, sight: status }: Machine, ahead: Interval | undefined): Complaint | undefined {
  const seconds = secondsAhead(difference(ahead, status.ahead));
  if (Math.abs(seconds) <= membersApart) return undefined;
  return {
    rule: `members' clocks are within ${membersApart} s of each other`,
    saw: `${apart(seconds)} ${name}`,
    wayForward: mendClock,
  };
}

const apart = (seconds: number): string => `${duration(seconds)} ${seconds < 0 ? "behind" : "ahead of"}`;

const difference = (one?: Interval, other?: Interval): Interval | undefined =>
  one && other && [one[0] - other[1], one[1] - other[0]];

/**
 * The least number of seconds that a clock is surely ahead; negative where it is behind, and 0 where that is unsure.
 */
function secondsAhead(interval: Interval | undefined): number {
  if (!interval) return 0;
  const [least, most] = interval;
  if (least > 0) return least / 1000;
  return most < 0 ? most / 1000 : 0;
}

/** Seconds from a boot to the first answer of a time server. */
const settles = 120;

/**
 * A time service keeps a member's clock: clocks that agree today drift apart without one. In a container the host has
 * it.
 */
export const timeService: PreflightCheck = ({ sight: { container, synchronised, timeService: runs, uptime = 0 } }) => {
  const isNew = runs !== false && uptime <= settles;
  if (container || synchronised !== false || isNew) return undefined;
  const rule = "a time service keeps a member's clock";
  if (!runs) return { rule, saw: "none runs", wayForward: "`sudo apt-get install systemd-timesyncd`, or chrony" };
  return {
    rule,
    saw: `it runs, and has reached no server in ${duration(uptime)}`,
    wayForward: "let it reach its servers (UDP 123), or name others that it can reach",
  };
};

/**
 * Members have one time zone. A session's is the system's unless a client sets one: the same statement would mean
 * another time on another member.
 */
export const zone: PreflightCheck = ({ sight: status }, _, reference) => {
  const desired = reference?.sight.zone;
  if (status.zone === undefined || desired === undefined || status.zone === desired) return undefined;
  return {
    rule: "members have one time zone",
    saw: `${status.zone}, where ${reference!.name} has ${desired}`,
    wayForward: "`sudo timedatectl set-timezone Etc/UTC` on all; a server that runs takes it with its next start",
  };
};
