import { clock, timeService, zone } from "./clock";
import type { PreflightCheck } from "./check";
import { hostname, isReached, mtu, ports, resolved, resolver } from "./network";
import { apter, restarts, rivals } from "./packages";
import { files, memory, space, swap, volume } from "./resources";
import { booted, confined, debian, oneRelease, tested, xfs } from "./system";

export type { Complaint, PreflightCheck, Machine, Severity } from "./check";

/** What is demanded of new members alone, in the order in which a person mends it. */
export const ofNewcomers: PreflightCheck[] = [
  debian,
  tested,
  oneRelease,
  booted,
  hostname,
  ports,
  rivals,
  confined,
  memory,
  files,
  volume,
  xfs,
  isReached,
  apter,
];

/** What is demanded of all members. */
export const ofAll: PreflightCheck[] = [space, clock, timeService, zone, resolved, resolver, mtu, swap, restarts];
