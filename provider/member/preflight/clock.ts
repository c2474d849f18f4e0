import type { PreflightProblem, PreflightCheck, PreflightHost } from "./check";
import { formatDuration } from "./duration";

/** The bounds of the offset between two clocks, in milliseconds. Network latency makes the exact offset unknown. */
type OffsetBounds = [least: number, most: number];

/**
 * The clock offset at which a member rejects a new certificate as not yet valid. Certificates are backdated by one day,
 * so this happens if the member's clock is a day or more behind.
 */
const certificateStartSeconds = -24 * 3600;

/** The largest tolerated offset between a member's clock and the clock of the machine that runs Pulumi. */
const maxLocalOffsetSeconds = 30;
/** The largest tolerated offset between the clocks of two members. */
const maxMemberOffsetSeconds = 1;

const fixClockAdvice = "run `sudo timedatectl set-ntp true`, or fix the installed time service";

/**
 * Checks that a member's clock agrees with the other members and with the machine that runs Pulumi. If the members'
 * clocks differ, the result of `NOW()` depends on which member a client uses.
 *
 * Network latency means that the offset is known only as a range. To avoid false alarms, the check uses the value in
 * that range that is closest to zero.
 */
export const checkClockOffset: PreflightCheck = ({ sight: { ahead } }, _, reference) => {
  const localOffset = certainOffsetSeconds(ahead);
  if (localOffset <= certificateStartSeconds)
    return {
      grave: true,
      rule: "cannot use a host whose clock is a day or more behind, because its certificate would not be valid yet",
      saw: `${formatDuration(localOffset)} behind the local clock`,
      wayForward: fixClockAdvice,
    };
  if (Math.abs(localOffset) > maxLocalOffsetSeconds)
    return {
      rule: `members' clocks should be within ${maxLocalOffsetSeconds} s of the local clock`,
      saw: `${describeOffset(localOffset)} the local clock`,
      wayForward: `${fixClockAdvice}. If all members are affected, fix the clock of the machine that runs \`pulumi\``,
    };
  return reference && checkOffsetFromReference(reference, ahead);
};

function checkOffsetFromReference(
  { name, sight: status }: PreflightHost,
  ahead: OffsetBounds | undefined,
): PreflightProblem | undefined {
  const seconds = certainOffsetSeconds(subtractOffsets(ahead, status.ahead));
  if (Math.abs(seconds) <= maxMemberOffsetSeconds) return undefined;
  return {
    rule: `members' clocks should be within ${maxMemberOffsetSeconds} s of each other`,
    saw: `${describeOffset(seconds)} ${name}`,
    wayForward: fixClockAdvice,
  };
}

const describeOffset = (seconds: number): string => `${formatDuration(seconds)} ${seconds < 0 ? "behind" : "ahead of"}`;

const subtractOffsets = (one?: OffsetBounds, other?: OffsetBounds): OffsetBounds | undefined =>
  one && other && [one[0] - other[1], one[1] - other[0]];

/**
 * Returns the clock offset within `interval` that is closest to zero, in seconds. It is positive if the clock is ahead,
 * negative if the clock is behind, and 0 if the interval allows both.
 */
function certainOffsetSeconds(interval: OffsetBounds | undefined): number {
  if (!interval) return 0;
  const [least, most] = interval;
  if (least > 0) return least / 1000;
  return most < 0 ? most / 1000 : 0;
}

/** The seconds after a boot that a time service may take to synchronize. */
const syncGraceSeconds = 120;

/**
 * Checks that a time service synchronizes a member's clock, because clocks drift apart without one. Containers are
 * skipped, because they use their host's clock.
 */
export const checkTimeService: PreflightCheck = ({
  sight: { container, synchronised, timeService: isServiceRunning, uptime = 0 },
}) => {
  const isWithinGracePeriod = isServiceRunning !== false && uptime <= syncGraceSeconds;
  if (container || synchronised !== false || isWithinGracePeriod) return undefined;
  const rule = "a time service should synchronize each member's clock";
  if (!isServiceRunning)
    return {
      rule,
      saw: "no time service is running",
      wayForward: "run `sudo apt-get install systemd-timesyncd`, or install chrony",
    };
  return {
    rule,
    saw: `the service is running, but has not reached a time server in ${formatDuration(uptime)}`,
    wayForward: "allow traffic to its time servers (UDP port 123), or configure servers that it can reach",
  };
};

/**
 * Checks that all members have the same time zone. Sessions default to the system time zone, so the same statement
 * could otherwise mean different times on different members.
 */
export const checkTimeZone: PreflightCheck = ({ sight: status }, _, reference) => {
  const desired = reference?.sight.zone;
  if (status.zone === undefined || desired === undefined || status.zone === desired) return undefined;
  return {
    rule: "all members should have the same time zone",
    saw: `${status.zone}, but ${reference!.name} has ${desired}`,
    wayForward:
      "run `sudo timedatectl set-timezone Etc/UTC` on all members. A running database picks up the change when it restarts",
  };
};
