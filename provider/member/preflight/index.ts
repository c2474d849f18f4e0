import { clock, timeService, zone } from "./clock";
import type { PreflightCheck } from "./check";
import { hostname, isReached, mtu, ports, resolved, resolver } from "./network";
import { apter, restarts, rivals } from "./packages";
import { files, memory, space, swap, volume } from "./resources";
import { booted, confined, debian, oneRelease, tested, xfs } from "./system";

export type { Complaint, PreflightCheck, Machine, Severity } from "./check";

/** The checks that run only on new hosts, in the order in which their problems should be fixed. */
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

/** The checks that run on every host. */
export const ofAll: PreflightCheck[] = [space, clock, timeService, zone, resolved, resolver, mtu, swap, restarts];
