import { checkClockOffset, checkTimeService, checkTimeZone } from "./clock";
import type { PreflightCheck } from "./check";
import {
  checkHostname,
  checkPortsReachable,
  checkMtu,
  checkPortsFree,
  checkNameResolution,
  checkDnsResponds,
} from "./network";
import { checkAptLock, checkUnattendedUpgrades, checkConflictingServers } from "./packages";
import { checkRegionLatency } from "./regions";
import { checkOpenFileLimit, checkMemory, checkRootFileSystem, checkSwappiness, checkDataVolume } from "./resources";
import {
  checkBootState,
  checkSecurityModules,
  checkAptAndSystemd,
  checkProcessor,
  checkSameOsRelease,
  checkTestedPlatform,
  checkXfsSupport,
} from "./system";

export type { PreflightProblem, PreflightCheck, PreflightHost, Severity } from "./check";

/** The checks that run only on new hosts, in the order in which their problems should be fixed. */
export const checksForNewHosts: PreflightCheck[] = [
  checkAptAndSystemd,
  checkTestedPlatform,
  checkProcessor,
  checkSameOsRelease,
  checkBootState,
  checkHostname,
  checkPortsFree,
  checkConflictingServers,
  checkSecurityModules,
  checkMemory,
  checkOpenFileLimit,
  checkDataVolume,
  checkXfsSupport,
  checkPortsReachable,
  checkAptLock,
];

/** The checks that run on every host. */
export const checksForEveryHost: PreflightCheck[] = [
  checkRootFileSystem,
  checkClockOffset,
  checkTimeService,
  checkTimeZone,
  checkNameResolution,
  checkDnsResponds,
  checkMtu,
  checkRegionLatency,
  checkSwappiness,
  checkUnattendedUpgrades,
];
