import { TimedOut } from "../../errors";
import { eventually, Interrupted } from "../../eventually";
import { parseMajorVersion, missingPackages } from "../../guest/packages";
import { parseKeyValues, sh } from "../../guest/shell";
import { measureVolumeIo } from "../../guest/traffic";
import { isUnitDown } from "../../guest/unit";
import {
  parseCertificateStatus,
  observeMemberVolume,
  parsePackageStatus,
  printCertificatesScript,
  printServerVersionAndGuardScript,
  printUnheldPackageScript,
} from "../../member/observe";
import { isUpgraded, printUpgradeMarkerScript } from "../../member/upgrade";
import type { Member } from "../../planning/spec";
import { printRecoveryStatusScript } from "./recovery/agent";
import { olderDefaultsCondition } from "./upgrade/versionDefaults";
import {
  certificateDirectory,
  removedAuthoritiesFile,
  renderOptionsFile,
  recoveredPositionFile,
  runningOptionsFile,
} from "./settings/configuration";
import {
  recoverPositionScript,
  classifyDataDirectory,
  inspectDataScript,
  positionRecoveryUnit,
  type DataDirectoryFacts,
} from "./recovery/data";
import type { GaleraContext } from "./actions/gates";
import { observeAccounts } from "./accounts/secure";
import { isLockoutError } from "./accounts/logins";
import { changedSettings, settingsNeedingRestart } from "./settings/settings";
import { isKnownUuid, hasRecoverablePosition, type DataDirectoryState, type Prepared, type Status } from "./status";
import { queryWsrepStatus, isReceivingStateTransfer, databaseUnitState, type WsrepStatus } from "./sql";
import { guestOf, type GaleraGuest } from "./guest";

/** Seconds that members get to re-form the primary component by themselves, for example after a power loss. */
export const quorumRecoverySeconds = 60;
/** Seconds without progress allowed while InnoDB replays its log to recover the Galera position. */
const positionTimeoutSeconds = 900;

/** Observes a member's packages, volume, data and database server, without changing them. */
export async function observe(cluster: GaleraContext, member: Member): Promise<Status> {
  const guest = await guestOf(cluster, member.name);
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
  const prepared: Prepared = { ...installed, ...volume.marks, ...(tables && { tables }) };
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

/** The options that a server runs with, the options that it should have, and whether its packages are up to date. */
interface SoftwareState {
  running: string;
  wanted: string;
  upgraded: boolean;
}

/** Returns the status of a member whose server is running but does not respond to root. */
function unresponsiveStatus(
  title: string,
  { state, why }: ServerState,
  prepared: Prepared,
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
 * Checks whether a running server needs a restart (`current` is false), or only lacks settings that can be applied at
 * runtime (`configured` is false).
 */
async function checkPendingChanges(
  guest: GaleraGuest,
  { running, wanted, upgraded }: SoftwareState,
  { configured }: Prepared,
): Promise<{ current: boolean; configured: boolean }> {
  const changedOptions = changedSettings(running, wanted);
  const current = upgraded && (await settingsNeedingRestart(guest, changedOptions)).length === 0;
  return { current, configured: configured && (!current || changedOptions.length === 0) };
}

interface ServerState {
  state: string;
  view?: WsrepStatus;
  /** The reason why `view` is missing. */
  why: string;
}

/** Returns the server's unit state and wsrep status, without waiting. */
async function observeServer(guest: GaleraGuest): Promise<ServerState> {
  const state = await databaseUnitState(guest);
  return { state, ...(isUnitDown(state) ? { why: "" } : await queryWsrepStatus(guest)) };
}

/**
 * Returns the server's state once it has settled. A server that is starting, unresponsive or outside the primary
 * component gets time to find the other members. After that time, returns the last observed state.
 */
async function waitForSettledServer(guest: GaleraGuest): Promise<ServerState> {
  let lastObserved: ServerState = { state: "", why: "" };
  await eventually(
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
    if (!(error instanceof TimedOut || error instanceof Interrupted)) throw error;
  });
  return lastObserved;
}

/**
 * Adds the Galera position to data that was not shut down cleanly. To recover the position, the database replays
 * InnoDB's log, as any start would. It does so in a systemd unit, which survives a dropped connection. The result stays
 * valid until the next start of the server, which deletes it. A passive observation only reads an existing result.
 */
async function withRecoveredPosition(
  guest: GaleraGuest,
  data: DataDirectoryState,
  { installed, mounted }: Prepared,
  passive = false,
): Promise<DataDirectoryState> {
  if (!hasRecoverablePosition(data) || data.seqno >= 0 || !installed || !mounted) return data;
  if (!passive) await recoverPosition(guest);
  const position = await readRecoveredPosition(guest);
  if (position !== undefined && (position.uuid === data.uuid || !isKnownUuid(data.uuid)))
    return { ...data, ...position };
  return passive ? { ...data, asked: false } : data;
}

/** The log line `WSREP: Recovered position: 5a3a…-8b:42,0-1-7`. A GTID may precede or follow the position. */
const recoveredPositionPattern = /Recovered position:.*?\b([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}):(-?\d+)/;

/** Reads the state UUID and sequence number that the database recovered. Returns undefined if there are none. */
async function readRecoveredPosition(guest: GaleraGuest): Promise<{ uuid: string; seqno: number } | undefined> {
  const output = await guest.probe(sh`cat ${recoveredPositionFile} 2>/dev/null || true`);
  const [, uuid = "", seqno] = recoveredPositionPattern.exec(output) ?? [];
  return isKnownUuid(uuid) ? { uuid, seqno: Number(seqno) } : undefined;
}

/**
 * Makes the database write the position of its data to the position file, and waits until it has finished. The file
 * stays empty if the database cannot open the data.
 */
export async function recoverPosition(guest: GaleraGuest): Promise<void> {
  await guest.probe(recoverPositionScript(guest.vendor));
  await eventually(
    `${guest.vendor.title} to recover its position`,
    { seconds: positionTimeoutSeconds, log: guest.log, progress: () => measureVolumeIo(guest) },
    async () =>
      ["active", "activating"].includes(
        (await guest.probe(sh`systemctl is-active ${positionRecoveryUnit} || true`)).trim(),
      )
        ? "InnoDB is replaying its log"
        : true,
  );
}

/**
 * Observes a member's packages, options and certificates. Detects an interrupted installation, packages that came with
 * the image, a wrong version and certificates from a different CA, so that the plan can fix each of them.
 */
async function observeSoftware(
  guest: GaleraGuest,
  cluster: GaleraContext,
  member: Member,
): Promise<Omit<Prepared, "mounted" | "hasHadData" | "left"> & Omit<SoftwareState, "running"> & { running?: string }> {
  const { spec, authority } = cluster;
  const vendor = guest.vendor;
  const missing = await missingPackages(guest, vendor.packages);
  const output = await guest.probe(
    [
      printServerVersionAndGuardScript(vendor.server),
      `! ${olderDefaultsCondition} || echo older=yes`,
      printUnheldPackageScript(vendor.families),
      printUpgradeMarkerScript,
      printRecoveryStatusScript(guest, spec, member),
      `echo "options=$(base64 -w 0 ${vendor.optionsFile} 2>/dev/null)"`,
      printCertificatesScript(certificateDirectory, vendor.optionsFile, "Certificates of the authority"),
      `echo "dropped=$(tr '\\n' ' ' 2>/dev/null <${removedAuthoritiesFile})"`,
      `[ ! -e ${runningOptionsFile} ] || { echo ---; cat ${runningOptionsFile}; }`,
    ].join("\n"),
  );
  const [head = "", running] = output.split(/^---\n([^]*)/m);
  const facts = parseKeyValues(head);
  const currentOptions = Buffer.from(facts.options ?? "", "base64").toString();
  const wanted = renderOptionsFile(spec, member, authority, currentOptions);
  return {
    wanted,
    upgraded: isUpgraded(facts, cluster),
    ...parsePackageStatus(facts, missing, cluster),
    ...(facts.older === "yes" && { olderDefaults: true as const }),
    ...(facts.recovery === "off" && { recoveryOff: true as const }),
    configured: currentOptions === wanted && !facts.keyless,
    ...(running !== undefined && { running }),
    ...parseCertificateStatus(facts, cluster),
  };
}
