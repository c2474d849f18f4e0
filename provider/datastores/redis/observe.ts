import { isDeepStrictEqual } from "node:util";
import { TimedOut } from "../../errors";
import { waitUntil } from "../../waiting";
import type { Guest } from "../../guest/guest";
import { findMissingPackages } from "../../guest/packages";
import { parseKeyValues } from "../../guest/shell";
import { isUnitDown, readUnitState } from "../../guest/unit";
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
import {
  isCredentialMismatch,
  isLoadingError,
  queryServer,
  type RedisContext,
  type ServerView,
} from "./cluster/client";
import {
  dataDirectory,
  dataFileOrDirectory,
  dataPath,
  packageNamePrefixes,
  configDirectory,
  renderConfigHeader,
  isAclLineHashUpToDate,
  canApplySettingsLive,
  nodesConfFile,
  configFile,
  renderConfigFile,
  requiredPackages,
  sha256,
  runningSettingsFile,
  vendorPackagesAndUser,
  removeDefaultUserAclLine,
} from "./settings/configuration";
import { tuningProfile } from "./settings/tuning";
import {
  detectFirstAofRewriteScript,
  isFirstAofRewritePending,
  describeSyncProgress,
  type InfoFields,
} from "./persistence/disk";
import {
  isNodeFailed,
  isNodeHealthUndecided,
  isInHandshake,
  hasMyselfFlag,
  findSelfNode,
  primariesAwaitingFailover,
  type Node,
} from "./cluster/nodes";
import type { OpenSlot, HostStatus, Status, ServerStatus } from "./status";
import { hasSlot, parseSlots, slotCount } from "./slots/slots";
import { findSlotsWithStrayKeys } from "./slots/strayKeys";

/** The maximum seconds to wait for the members to reconnect and agree on their primaries, before reading a status. */
const settleSeconds = 60;

/** Reads one member's status from its host: its packages, volume, data and Redis server. Changes nothing. */
export async function observeMemberStatus(cluster: RedisContext, member: Member): Promise<Status> {
  const guest = await cluster.guest(member.name);
  const server = await (cluster.passive ? observeServer(cluster, guest) : observeSettledServer(cluster, guest));
  const volume = await observeMemberVolume(guest, cluster, member, {
    below: printDataStateScript(cluster),
    ...(!isUnitDown(server.state) && { server: `the server is ${server.state}` }),
  });
  if ("is" in volume) return volume;
  const { mounted, hasHadData, left, held, writtenBy } = volume.marks;
  const { current, running, ...software } = await observeSoftware(guest, cluster, member);
  const data = parseKeyValues(volume.answer);
  const prepared: HostStatus = {
    ...software,
    mounted,
    hasHadData,
    left,
    ...(held && { held: data.role === "slave" ? ("replica" as const) : ("primary" as const) }),
    ...(writtenBy && { writtenBy }),
  };
  const stopped = { is: "down" as const, data: data.data === "yes", ...(data.id ? { id: data.id } : {}) };
  if (isUnitDown(server.state)) return { ...stopped, ...prepared };
  const { said: view, why } = server;
  if (view) return respondingStatus(cluster, guest, view, { prepared, current, first: data.first });
  if (isCredentialMismatch(why) && !hasHadData) return { ...stopped, estranged: true, ...prepared };
  return unresponsiveStatus(server, prepared, running === renderConfigHeader(cluster.spec.options));
}

/**
 * Returns the status of a member whose server responds. `first` is "yes" if the first AOF rewrite after a full sync is
 * unfinished, and undefined otherwise.
 */
async function respondingStatus(
  cluster: RedisContext,
  guest: Guest,
  view: ServerView,
  { prepared, current, first }: { prepared: HostStatus; current: boolean; first: string | undefined },
): Promise<Status> {
  if (view.info.loading === "1") return { is: "starting", ...prepared };
  return {
    is: "up",
    ...(await observeServerStatus(cluster, guest, view)),
    ...(isFirstAofRewritePending(view.info, first) && { unsaved: true as const }),
    current,
    ...prepared,
    ...checkClientPasswords(cluster, view, prepared),
  };
}

/**
 * Returns the status of a member whose server runs but does not respond. `isCurrent` says whether it runs with the
 * desired settings.
 */
function unresponsiveStatus({ state, why }: ServerObservation, prepared: HostStatus, isCurrent: boolean): Status {
  const message = `the server is ${state} and does not answer its administrator: ${why}`;
  if (isCredentialMismatch(why)) throw new Error(message);
  if (isLoadingError(why) || ["activating", "deactivating"].includes(state)) return { is: "starting", ...prepared };
  return { is: "silent", why: message, ...prepared, configured: prepared.configured && isCurrent };
}

/**
 * Sets a status's `secured` field to whether the running server accepts exactly the desired client passwords. Returns
 * no field if the ACL line in the configuration file is missing or outdated, because the member needs an update anyway.
 */
const checkClientPasswords = (
  { passwords }: RedisContext,
  view: ServerView,
  { secured }: HostStatus,
): { secured?: boolean } =>
  secured ? { secured: isDeepStrictEqual([...view.passwords].sort(), passwords.map(sha256).sort()) } : {};

/** Returns the part of a member's status that its running server reports. */
async function observeServerStatus(
  cluster: RedisContext,
  guest: Guest,
  view: ServerView,
): Promise<Omit<ServerStatus, "current">> {
  // Keys in a slot that another node owns are left over from an interrupted migration. Such a slot is reported as
  // importing, so that the plan finishes the migration.
  const strays =
    view.nodes.length < 2 ? [] : await findSlotsWithStrayKeys(guest, cluster.authority, findSelfNode(view.nodes));
  return toServerStatus(withStraySlots(view, strays), [...cluster.spec.members, ...cluster.leaving]);
}

/**
 * Returns a copy of the server's replies with more slots marked as importing. `strays` lists those slots: the server
 * has keys in them, but another node owns them. `CLUSTER NODES` does not always show such slots as importing.
 */
function withStraySlots(view: ServerView, strays: number[]): ServerView {
  const ownerOf = (slot: number) => view.nodes.find(({ slots }) => hasSlot(parseSlots(slots), slot));
  const open = (self: Node): Node["open"] =>
    strays.flatMap((slot) => {
      const owner = self.open.some((each) => each.slot === slot) ? undefined : ownerOf(slot);
      return owner ? [{ slot, peer: owner.id, way: "in" as const }] : [];
    });
  return {
    ...view,
    nodes: view.nodes.map((node) => (hasMyselfFlag(node) ? { ...node, open: [...node.open, ...open(node)] } : node)),
  };
}

/**
 * Returns a shell script that inspects the volume mounted at `$root`. The script prints:
 *
 * - `data=yes` if the volume has Redis data;
 * - `first=yes` if the first AOF rewrite after a full sync is unfinished;
 * - the node's `id` and `role`, as stored in `nodes.conf`.
 */
const printDataStateScript = ({ spec }: RedisContext): string => `data=$root/${dataDirectory}
[ -z "$(ls -A "$data/${dataFileOrDirectory(spec.options)}" 2>/dev/null)" ] || echo data=yes
${detectFirstAofRewriteScript("$data")}
sed -n 's/^\\([0-9a-f]*\\) .*\\bmyself,\\([a-z]*\\).*/id=\\1\\nrole=\\2/p' "$data/${nodesConfFile}" 2>/dev/null || true`;

/**
 * Returns "yes" if the server is running its first AOF rewrite after a full sync. The check needs a command on the
 * host, so it is skipped unless `INFO` reports a rewrite in progress.
 */
export const probeFirstAofRewrite = async (guest: Guest, info: InfoFields): Promise<string | undefined> =>
  info.aof_rewrite_in_progress === "1"
    ? parseKeyValues(await guest.probe(detectFirstAofRewriteScript(dataPath))).first
    : undefined;

interface ServerObservation {
  state: string;
  said?: ServerView;
  /** The reason why the server did not respond. */
  why: string;
}

/** Returns the state of the server's systemd unit. */
export const readServerUnitState = (guest: Guest, { spec }: RedisContext): Promise<string> =>
  readUnitState(guest, vendorPackagesAndUser(spec.options).server);

async function observeServer(cluster: RedisContext, guest: Guest): Promise<ServerObservation> {
  const state = await readServerUnitState(guest, cluster);
  return { state, ...(isUnitDown(state) ? { why: "" } : await queryServer(guest, cluster.authority)) };
}

/**
 * Queries the server repeatedly until the cluster agrees on which nodes have failed, and returns the last result. Waits
 * at most `settleSeconds`. The result must be stable over several polls, because a failed node briefly appears
 * connected during each reconnection attempt.
 */
async function observeSettledServer(cluster: RedisContext, guest: Guest): Promise<ServerObservation> {
  let last: ServerObservation = { state: "", why: "" };
  await waitUntil("the cluster state to settle", { seconds: settleSeconds, steady: 3, log: guest.log }, async () => {
    last = await observeServer(cluster, guest);
    const { state, said: view, why } = last;
    if (isUnitDown(state)) return true;
    return view
      ? checkSettled(view)
      : isCredentialMismatch(why) || `the server is ${state} but does not respond: ${why}`;
  }).catch((error) => {
    if (!(error instanceof TimedOut)) throw error;
  });
  return last;
}

/**
 * Returns true if the server reports a stable cluster, with no reconnection or failover pending. Otherwise returns the
 * reason to keep waiting.
 */
function checkSettled({ info, nodes, cluster }: ServerView): true | string {
  if (info.loading === "1") return "the server is loading its data";
  // There is nothing to wait for if the server is not in a cluster, or if some slots are not assigned yet.
  if (nodes.length < 2 || cluster.cluster_slots_assigned !== String(slotCount)) return true;
  const formatNodes = (listed: Node[]) => listed.map(({ address, id }) => address ?? id).join(", ");
  const undecided = nodes.filter(isNodeHealthUndecided);
  if (undecided.length > 0) return `the server has no connection to ${formatNodes(undecided)}`;
  const awaitingFailover = primariesAwaitingFailover(nodes);
  if (awaitingFailover.length > 0) return `no replica has taken over from ${formatNodes(awaitingFailover)} yet`;
  return cluster.cluster_state === "ok" || `the cluster state is ${cluster.cluster_state}`;
}

/**
 * The fraction of the host's memory that a server without `maxmemory` may use. The rest is reserved for copy-on-write
 * while the server saves its data.
 */
export const defaultMemoryFraction = 0.75;

type MemberAddress = Pick<Member, "name" | "address">;

/** Converts a server's replies into its status. */
function toServerStatus(
  { id, nodes, cluster, info }: ServerView,
  members: MemberAddress[],
): Omit<ServerStatus, "current"> {
  const self = findSelfNode(nodes);
  const isPrimary = self.of === undefined;
  // Nodes without an address are included, because they count until every member has forgotten them.
  const known = nodes.filter((node) => !isInHandshake(node));
  const numberOf = (key: string) => Number(info[key] ?? 0);
  return {
    id,
    role: isPrimary ? "primary" : "replica",
    ...(self.of !== undefined && { of: self.of }),
    linked: describeSyncProgress(info) === undefined,
    slots: isPrimary ? self.slots : "",
    // A Valkey replica copies its primary's open slots and may keep them forever. They have no effect there.
    open: isPrimary ? openSlotsWithPeers(nodes, members) : [],
    ok: cluster.cluster_state === "ok",
    knows: known.map((node) => node.id).sort(),
    failed: known
      .filter(isNodeFailed)
      .map((node) => node.id)
      .sort(),
    offset: numberOf(info.role === "master" ? "master_repl_offset" : "slave_repl_offset"),
    memory: {
      keys: numberOf("used_memory_dataset"),
      used: numberOf("used_memory"),
      most: numberOf("maxmemory") || Math.floor(numberOf("total_system_memory") * defaultMemoryFraction),
    },
  };
}

/** Returns the slots that are migrating to or from a server. Each entry names the other member in that migration. */
const openSlotsWithPeers = (nodes: Node[], members: MemberAddress[]): OpenSlot[] =>
  findSelfNode(nodes).open.map(({ slot, peer, way }) => {
    const address = nodes.find((node) => node.id === peer)?.address;
    const member = members.find((each) => each.address === address);
    return { slot, way, ...(member && { peer: member.name }) };
  });

/**
 * Reads the state of a member's packages, configuration and certificates. The plan uses the result to repair:
 *
 * - packages that an interrupted run left half installed;
 * - packages that came with the image, or that have the wrong version;
 * - outdated settings.
 */
async function observeSoftware(
  guest: Guest,
  cluster: RedisContext,
  member: Member,
): Promise<Omit<HostStatus, "mounted" | "hasHadData" | "left"> & { current: boolean; running: string }> {
  const { spec, authority, passwords } = cluster;
  const newestConfigFile = newestVersionShellWord(configFile);
  const missing = await findMissingPackages(guest, requiredPackages(spec.options));
  const output = await guest.probe(
    [
      printInstallStatusScript(vendorPackagesAndUser(spec.options).server),
      printPackageNotOnHoldScript(packageNamePrefixes),
      printLastUpgradeHashScript,
      printTuningStatusScript,
      `echo "options=$(grep -v '^user default ' ${newestConfigFile} 2>/dev/null | sha256sum | cut -d ' ' -f 1)"`,
      `echo "client=$(grep '^user default ' ${newestConfigFile} 2>/dev/null | sha256sum | cut -d ' ' -f 1)"`,
      printCertificateStatusScript(configDirectory, newestConfigFile, "authority"),
      `echo ---; cat ${runningSettingsFile} 2>/dev/null || true`,
    ].join("\n"),
  );
  const [head = "", running = ""] = output.split("---\n");
  const fields = parseKeyValues(head);
  const { options, client } = fields;
  return {
    ...parsePackageStatus(fields, missing, cluster),
    configured:
      !fields.keyless &&
      hasTuning(fields, tuningProfile(spec.options)) &&
      options === sha256(removeDefaultUserAclLine(renderConfigFile(spec, member, passwords, authority))),
    ...(client !== sha256("") && { secured: isAclLineHashUpToDate(client, passwords, spec.options) }),
    current: canApplySettingsLive(spec.options, running) && isPackageUpgradeApplied(fields, cluster),
    running,
    ...parseCertificateStatus(fields, cluster),
  };
}
