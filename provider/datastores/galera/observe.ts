import { TimedOut } from "../../errors";
import { waitUntil, WaitCancelled } from "../../waiting";
import { parseMajorVersion, findMissingPackages } from "../../guest/packages";
import { parseKeyValues, sh } from "../../guest/shell";
import { measureVolumeIo } from "../../guest/traffic";
import { isUnitDown } from "../../guest/unit";
import {
  parseCertificateStatus,
  observeMemberVolume,
  parsePackageStatus,
  printCertificateStatusScript,
  printInstallStatusScript,
  printPackageNotOnHoldScript,
} from "../../member/observe";
import { newestVersionShellWord } from "../../member/stagedSettings";
import { hasTuning, printTuningStatusScript } from "../../member/tuning/service";
import { isPackageUpgradeApplied, printLastUpgradeHashScript } from "../../member/upgrade";
import type { Member } from "../../planning/spec";
import { printRecoveryStatusScript } from "./recovery/agent";
import { usesOldDefaultsShellTest } from "./upgrade/versionDefaults";
import {
  certificateDirectory,
  removedCaChecksumsFile,
  renderOptionsFile,
  recoveredPositionFile,
  runningOptionsFile,
} from "./settings/configuration";
import {
  startWsrepRecoveryScript,
  classifyDataDirectory,
  inspectDataScript,
  wsrepRecoveryUnitName,
  type DataDirectoryFacts,
} from "./recovery/data";
import type { GaleraContext } from "./actions/gates";
import { observeAccounts } from "./accounts/secure";
import { isLockoutError } from "./accounts/logins";
import { changedSettings, settingsNeedingRestart } from "./settings/settings";
import { tuningProfileOfMember } from "./settings/tuning";
import {
  isNonZeroUuid,
  hasRecoverableSeqno,
  type DataDirectoryState,
  type GaleraHostStatus,
  type Status,
} from "./status";
import { queryWsrepStatus, isReceivingStateTransfer, databaseUnitState, type WsrepStatus } from "./sql";
import { connectToMember, type GaleraGuest } from "./guest";

/** Seconds that members get to re-form the primary component by themselves, for example after a power loss. */
export const quorumRecoverySeconds = 60;
/** The wait for wsrep recovery (InnoDB's log replay) times out after this many seconds without disk activity. */
const positionTimeoutSeconds = 900;

/** Observes a member's packages, volume, data and database server, without changing them. */
export async function observeMemberStatus(cluster: GaleraContext, member: Member): Promise<Status> {
  const guest = await connectToMember(cluster, member.name);
  const server = await (cluster.passive ? observeServer(guest) : waitForSettledServer(guest));
  const isServerDown = isUnitDown(server.state);
  const volume = await observeMemberVolume(guest, cluster, member, {
    below: inspectDataScript,
    ...(!isServerDown && { server: `${guest.vendor.title} is ${server.state}` }),
  });
  if ("is" in volume) return volume;
  const { running, wanted, upgraded, ...installed } = await observeSoftware(guest, cluster, member);
  const files = parseKeyValues(volume.answer);
  const tables = systemTablesVersion(files, guest);
  const prepared: GaleraHostStatus = { ...installed, ...volume.marks, ...(tables && { tables }) };
  if (isServerDown) {
    const data = classifyDataDirectory(files, prepared.hasHadData);
    return { is: "down", data: await withRecoveredPosition(guest, data, prepared, cluster.passive), ...prepared };
  }
  const options = { running: running ?? wanted, wanted, upgraded };
  if (!server.view) return unresponsiveStatus(guest.vendor.title, server, prepared, options);
  const { secured, accounts, keptOut } = await observeAccounts(guest, cluster.passwords);
  if (keptOut !== undefined)
    return {
      is: "silent",
      why: `${guest.vendor.title} lets root log in on its socket, and gives it no privileges: ${keptOut}`,
      lockedOut: true,
      ...prepared,
    };
  return {
    is: "up",
    ...clusterFieldsOf(server.view),
    secured: files.fresh === undefined && secured,
    ...(accounts !== undefined && { accounts }),
    committed: Number(server.view.last_committed),
    written: Number(server.view.replicated_bytes),
    ...prepared,
    ...(await checkPendingChanges(guest, options, prepared)),
  };
}

/** Returns the major version of a member's system tables, or undefined if the server upgrades them by itself. */
const systemTablesVersion = ({ tables = "" }: DataDirectoryFacts, guest: GaleraGuest): string | undefined =>
  guest.vendor.upgradesItself ? undefined : parseMajorVersion(tables);

/** Converts a server's wsrep status variables into the fields of a member status. */
const clusterFieldsOf = (view: WsrepStatus): { primary: boolean; state: string; size: number; uuid: string } => ({
  primary: view.cluster_status === "Primary",
  state: view.local_state_comment,
  size: Number(view.cluster_size),
  uuid: view.cluster_state_uuid,
});

/** The facts that decide whether a running server is up to date. */
interface SoftwareState {
  /** The text of the option file that the server is running with. */
  running: string;
  /** The text of the desired option file. */
  wanted: string;
  /** Whether the packages are up to date. */
  upgraded: boolean;
}

/** Returns the status of a member whose server is running, but did not answer the wsrep status query. */
function unresponsiveStatus(
  title: string,
  { state, why }: ServerState,
  prepared: GaleraHostStatus,
  { running, wanted }: SoftwareState,
): Status {
  if (["activating", "deactivating"].includes(state)) return { is: "starting", ...prepared };
  // A server that has run out of connections is not starting, and may still be serving in the cluster.
  return {
    is: "silent",
    why: `${title} is ${state} and does not answer root on its socket: ${why}`,
    ...(isLockoutError(why) && { lockedOut: true as const }),
    ...prepared,
    configured: prepared.configured && changedSettings(running, wanted).length === 0,
  };
}

/**
 * Compares a running server with the desired settings and packages, and returns two fields of its status:
 *
 * - `current` is false if the server needs a restart.
 * - `configured` is false if the server's files are outdated. It is also false if settings have changed and the server
 *   needs no restart, so that the `configure` step applies them at runtime.
 */
async function checkPendingChanges(
  guest: GaleraGuest,
  { running, wanted, upgraded }: SoftwareState,
  { configured }: GaleraHostStatus,
): Promise<{ current: boolean; configured: boolean }> {
  const changedOptions = changedSettings(running, wanted);
  const current = upgraded && (await settingsNeedingRestart(guest, changedOptions)).length === 0;
  return { current, configured: configured && (!current || changedOptions.length === 0) };
}

interface ServerState {
  state: string;
  view?: WsrepStatus;
  /** The reason why the server did not report its wsrep status. */
  why: string;
}

/** Returns the server's unit state and wsrep status, without waiting. */
async function observeServer(guest: GaleraGuest): Promise<ServerState> {
  const state = await databaseUnitState(guest);
  return { state, ...(isUnitDown(state) ? { why: "" } : await queryWsrepStatus(guest)) };
}

/**
 * Waits until the server has joined the primary component or has stopped, and returns its state. The wait ends early if
 * the server denies the root login or is receiving a state transfer. On a timeout, returns the last observed state.
 */
async function waitForSettledServer(guest: GaleraGuest): Promise<ServerState> {
  let lastObserved: ServerState = { state: "", why: "" };
  await waitUntil(
    `${guest.vendor.title} to join the cluster or stop`,
    { seconds: quorumRecoverySeconds, log: guest.log },
    async () => {
      lastObserved = await observeServer(guest);
      const { state, view, why } = lastObserved;
      if (isUnitDown(state) || view?.cluster_status === "Primary" || isLockoutError(lastObserved.why)) return true;
      if (view) return `the server is up and its cluster status is ${view.cluster_status}`;
      return (await isReceivingStateTransfer(guest)) ? true : `the server is ${state}: ${why}`;
    },
  ).catch((error) => {
    if (!(error instanceof TimedOut || error instanceof WaitCancelled)) throw error;
  });
  return lastObserved;
}

/**
 * Runs wsrep recovery to fill in the state UUID and seqno of data that was not shut down cleanly.
 *
 * The recovery replays InnoDB's log, as any start would. It runs in a systemd unit, so it survives a dropped
 * connection. Its result is kept in a file until the server next starts.
 *
 * If `passive` is true, no recovery is run, and only the result of an earlier recovery is used.
 */
async function withRecoveredPosition(
  guest: GaleraGuest,
  data: DataDirectoryState,
  { installed, mounted }: GaleraHostStatus,
  passive = false,
): Promise<DataDirectoryState> {
  if (!hasRecoverableSeqno(data) || data.seqno >= 0 || !installed || !mounted) return data;
  if (!passive) await runWsrepRecovery(guest);
  const position = await readRecoveredPosition(guest);
  if (position !== undefined && (position.uuid === data.uuid || !isNonZeroUuid(data.uuid)))
    return { ...data, ...position };
  return passive ? { ...data, asked: false } : data;
}

/** Matches the log line `WSREP: Recovered position: 5a3a…-8b:42,0-1-7`. A GTID may precede or follow UUID:seqno. */
const recoveredPositionPattern = /Recovered position:.*?\b([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}):(-?\d+)/;

/** Reads the state UUID and seqno that wsrep recovery found. Returns undefined if it found none. */
async function readRecoveredPosition(guest: GaleraGuest): Promise<{ uuid: string; seqno: number } | undefined> {
  const output = await guest.probe(sh`cat ${recoveredPositionFile} 2>/dev/null || true`);
  const [, uuid = "", seqno] = recoveredPositionPattern.exec(output) ?? [];
  return isNonZeroUuid(uuid) ? { uuid, seqno: Number(seqno) } : undefined;
}

/**
 * Runs wsrep recovery on a stopped member and waits until it has finished. The recovery writes the data's state UUID
 * and seqno to `recoveredPositionFile`. That file stays empty if the database cannot open the data.
 */
export async function runWsrepRecovery(guest: GaleraGuest): Promise<void> {
  await guest.probe(startWsrepRecoveryScript(guest.vendor));
  await waitUntil(
    `${guest.vendor.title} to recover its position`,
    { seconds: positionTimeoutSeconds, log: guest.log, progress: () => measureVolumeIo(guest) },
    async () =>
      ["active", "activating"].includes(
        (await guest.probe(sh`systemctl is-active ${wsrepRecoveryUnitName} || true`)).trim(),
      )
        ? "InnoDB is replaying its log"
        : true,
  );
}

/**
 * Observes a member's packages, option file and certificates. It detects these problems, so that the plan can fix them:
 *
 * - an interrupted installation
 * - packages that came with the image
 * - a wrong version
 * - certificates from a different CA
 */
async function observeSoftware(
  guest: GaleraGuest,
  cluster: GaleraContext,
  member: Member,
): Promise<
  Omit<GaleraHostStatus, "mounted" | "hasHadData" | "left"> & Omit<SoftwareState, "running"> & { running?: string }
> {
  const { spec, authority } = cluster;
  const vendor = guest.vendor;
  const optionsFile = newestVersionShellWord(vendor.optionsFile);
  const missing = await findMissingPackages(guest, vendor.packages);
  const output = await guest.probe(
    [
      printInstallStatusScript(vendor.server),
      `! ${usesOldDefaultsShellTest} || echo older=yes`,
      printPackageNotOnHoldScript(vendor.families),
      printLastUpgradeHashScript,
      printTuningStatusScript,
      printRecoveryStatusScript(guest, spec, member),
      `echo "options=$(base64 -w 0 ${optionsFile} 2>/dev/null)"`,
      printCertificateStatusScript(certificateDirectory, optionsFile, "Certificates of the authority"),
      `echo "dropped=$(tr '\\n' ' ' 2>/dev/null <${removedCaChecksumsFile})"`,
      `[ ! -e ${runningOptionsFile} ] || { echo ---; cat ${runningOptionsFile}; }`,
    ].join("\n"),
  );
  const [head = "", running] = output.split(/^---\n([^]*)/m);
  const facts = parseKeyValues(head);
  const currentOptions = Buffer.from(facts.options ?? "", "base64").toString();
  const wanted = renderOptionsFile(spec, member, authority, currentOptions);
  return {
    wanted,
    upgraded: isPackageUpgradeApplied(facts, cluster),
    ...parsePackageStatus(facts, missing, cluster),
    ...(facts.older === "yes" && { olderDefaults: true as const }),
    ...(facts.recovery === "off" && { recoveryOff: true as const }),
    configured:
      currentOptions === wanted && !facts.keyless && hasTuning(facts, tuningProfileOfMember(spec, member.name)),
    ...(running !== undefined && { running }),
    ...parseCertificateStatus(facts, cluster),
  };
}
