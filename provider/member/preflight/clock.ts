import type { Complaint, PreflightCheck, Machine } from "./check";
import { duration } from "./duration";

/** The bounds of the offset between two clocks, in milliseconds. Network latency makes the exact offset unknown. */
type Interval = [least: number, most: number];

/**
 * The start of a certificate's validity, in seconds relative to the local clock. Certificates are backdated by one day,
 * and a member whose clock is further behind rejects all of them.
 */
const certificatesStart = -24 * 3600;

/** The tolerated clock offsets in seconds: from the machine that runs Pulumi, and between members. */
const oursApart = 30;
const membersApart = 1;

const mendClock = "run `sudo timedatectl set-ntp true`, or fix the installed time service";

/**
 * Checks that a member's clock agrees with the local clock and with the other members. `NOW()` uses the clock of
 * whichever member a client writes to. The check uses the smallest offset that the measurement proves.
 */
export const clock: PreflightCheck = ({ sight: { ahead } }, _, reference) => {
  const ours = secondsAhead(ahead);
  if (ours <= certificatesStart)
    return {
      grave: true,
      rule: "cannot use a host whose clock is a day or more behind, because its certificate would not be valid yet",
      saw: `${duration(ours)} behind the local clock`,
      wayForward: mendClock,
    };
  if (Math.abs(ours) > oursApart)
    return {
      rule: `members' clocks should be within ${oursApart} s of the local clock`,
      saw: `${apart(ours)} the local clock`,
      wayForward: `${mendClock}. If all members are affected, fix the clock of the machine that runs \`pulumi\``,
    };
  return reference && otherThan(reference, ahead);
};

function otherThan({ name, sight: status }: Machine, ahead: Interval | undefined): Complaint | undefined {
  const seconds = secondsAhead(difference(ahead, status.ahead));
  if (Math.abs(seconds) <= membersApart) return undefined;
  return {
    rule: `members' clocks should be within ${membersApart} s of each other`,
    saw: `${apart(seconds)} ${name}`,
    wayForward: mendClock,
  };
}

const apart = (seconds: number): string => `${duration(seconds)} ${seconds < 0 ? "behind" : "ahead of"}`;

const difference = (one?: Interval, other?: Interval): Interval | undefined =>
  one && other && [one[0] - other[1], one[1] - other[0]];

/**
 * Returns the smallest certain offset in seconds: positive if the clock is ahead, negative if it is behind, and 0 if
 * the direction is uncertain.
 */
function secondsAhead(interval: Interval | undefined): number {
  if (!interval) return 0;
  const [least, most] = interval;
  if (least > 0) return least / 1000;
  return most < 0 ? most / 1000 : 0;
}

/** The seconds after a boot that a time service may take to synchronize. */
const settles = 120;

/**
 * Checks that a time service synchronizes a member's clock, because clocks drift apart without one. Containers are
 * skipped, because they use their host's clock.
 */
export const timeService: PreflightCheck = ({ sight: { container, synchronised, timeService: runs, uptime = 0 } }) => {
  const isNew = runs !== false && uptime <= settles;
  if (container || synchronised !== false || isNew) return undefined;
  const rule = "a time service should synchronize each member's clock";
  if (!runs)
    return {
      rule,
      saw: "no time service is running",
      wayForward: "run `sudo apt-get install systemd-timesyncd`, or install chrony",
    };
  return {
    rule,
    saw: `the service is running, but has not reached a time server in ${duration(uptime)}`,
    wayForward: "allow traffic to its time servers (UDP port 123), or configure servers that it can reach",
  };
};

/**
 * Checks that all members have the same time zone. Sessions default to the system time zone, so the same statement
 * could otherwise mean different times on different members.
 */
export const zone: PreflightCheck = ({ sight: status }, _, reference) => {
  const desired = reference?.sight.zone;
  if (status.zone === undefined || desired === undefined || status.zone === desired) return undefined;
  return {
    rule: "all members should have the same time zone",
    saw: `${status.zone}, but ${reference!.name} has ${desired}`,
    wayForward:
      "run `sudo timedatectl set-timezone Etc/UTC` on all members. A running database picks up the change when it restarts",
  };
};
