import type { Guest } from "../../guest/guest";
import { parseUpstreamVersion, readInstalledVersion } from "../../guest/packages";
import { sh } from "../../guest/shell";
import { isUnitDown } from "../../guest/unit";
import { statusRowIfStoppedOnPurpose } from "../../member/report";
import type { Member } from "../../planning/spec";
import type { MemberStatusRow } from "../datastore";
import { isLoadingError, queryServer, type RedisContext, type ServerView } from "./cluster/client";
import { vendorPackagesAndUser } from "./settings/configuration";
import { isFirstAofRewritePending, describeSyncProgress, type InfoFields } from "./persistence/disk";
import { isNodeFailed, migratingSlotsWithoutOwner, findSelfNode, type Node } from "./cluster/nodes";
import { probeFirstAofRewrite, readServerUnitState } from "./observe";
import { formatSlots } from "./slots/slots";

/** Returns a member's current role, state and problems for the `status` command. */
export async function reportMemberStatus(cluster: RedisContext, { name }: Member): Promise<MemberStatusRow> {
  const guest = await cluster.guest(name);
  const { server } = vendorPackagesAndUser(cluster.spec.options);
  const state = await readServerUnitState(guest, cluster);
  const version = parseUpstreamVersion(await readInstalledVersion(guest, server));
  const held = await statusRowIfStoppedOnPurpose(guest, {
    unit: state,
    server: "the server",
    wanted: cluster.spec.state,
  });
  if (held) return { ...held, version };
  if (isUnitDown(state)) return { role: "down", state, version, wrong: { what: `the server on ${name} is ${state}` } };
  const { said: view, why } = await queryServer(guest, cluster.authority);
  if (!view) {
    const isStarting = state === "activating" || isLoadingError(why);
    const problem = { what: `the server on ${name} does not respond: ${why}` };
    return { role: isStarting ? "starting" : "silent", state, version, wrong: problem };
  }
  const { info, nodes } = view;
  const problem = describeWorstProblem(name, await collectFindings(guest, server, view));
  return {
    role: roleOf(findSelfNode(nodes)),
    version: version ?? info.redis_version,
    // Scripts may match this value in `status --json`, so it keeps its released wording.
    state: info.loading === "1" ? "loads its data" : `cluster ${view.cluster.cluster_state}`,
    ...(findSelfNode(nodes).of !== undefined && { lag: lagOf(info) }),
    ...(problem !== undefined && { wrong: { what: problem } }),
  };
}

function roleOf({ of, slots }: Node): string {
  if (of !== undefined) return "replica";
  return slots === "" ? "primary without slots" : "primary";
}

/**
 * Returns a replica's lag, as the bytes that it has received but not yet applied. Bytes that the primary has not
 * delivered yet are not included, because the replica cannot measure them.
 */
function lagOf(info: InfoFields): MemberStatusRow["lag"] {
  const behind = Number(info.slave_read_repl_offset ?? 0) - Number(info.slave_repl_offset ?? 0);
  return { words: `${behind} bytes`, measures: { behind } };
}

/** A replica that is still not in sync after this many full syncs in a day is reported as stuck in a resync loop. */
const resyncLoopThreshold = 3;

/**
 * Counts the full syncs that a replica has begun in the last 24 hours, according to its journal. Only the current
 * server process counts, because every start causes one full sync.
 */
const countRecentFullSyncs = async (guest: Guest, server: string): Promise<number> =>
  Number(
    await guest.probe(
      sh`journalctl -q -o cat --since=-24h "_SYSTEMD_INVOCATION_ID=$(systemctl show --value -p InvocationID ${server})" | grep -c 'Full resync from' || true`,
    ),
  );

/** The facts about a responding member that `describeWorstProblem` checks. */
interface Findings {
  /** The reason why a replica is not in sync yet. */
  link?: string;
  /** The half-migrated slots for which this member knows no owner. It answers CLUSTERDOWN for their keys. */
  lost: string;
  /** The number of recent full syncs. Zero if the replica is in sync. */
  syncs: number;
  /** Whether the member has data in memory that are not on disk yet. */
  unsaved: boolean;
  /** The results of the last AOF write and the last snapshot. */
  writes: (string | undefined)[];
  /** The member's `cluster_state`. */
  state?: string;
  /** The number of nodes that the member considers failed. */
  failed: number;
}

async function collectFindings(guest: Guest, server: string, { info, nodes, cluster }: ServerView): Promise<Findings> {
  const link = findSelfNode(nodes).of === undefined ? undefined : describeSyncProgress(info);
  return {
    link,
    lost: formatSlots(migratingSlotsWithoutOwner(nodes)),
    syncs: link === undefined ? 0 : await countRecentFullSyncs(guest, server),
    unsaved: isFirstAofRewritePending(info, await probeFirstAofRewrite(guest, info)),
    writes: [info.aof_last_write_status, info.rdb_last_bgsave_status],
    state: cluster.cluster_state,
    failed: nodes.filter(isNodeFailed).length,
  };
}

/** Describes a member's most serious problem. Returns undefined if it has none. */
function describeWorstProblem(name: string, findings: Findings): string | undefined {
  const { link, lost, syncs, unsaved, writes, state, failed } = findings;
  if (state !== "ok")
    return `${name} reports cluster state ${state}: some slots have no owner that a majority can reach`;
  if (lost !== "")
    return `${name} returns CLUSTERDOWN for slots ${lost}, because a failover of their source interrupted their move. Run \`pulumi up\` to finish the move`;
  if (link !== undefined && syncs >= resyncLoopThreshold)
    return `${name} has begun ${syncs} full syncs within a day and is still not in sync, because client writes overflow its primary's replication buffer. Raise \`client-output-buffer-limit\` and \`repl-backlog-size\` in \`configuration\``;
  if (link !== undefined) return `${name} is not in sync with its primary: ${link}`;
  if (writes.some((status) => status !== undefined && status !== "ok"))
    return `the last write to disk failed on ${name}`;
  if (unsaved) return `${name} has unsaved data in memory, and is still writing them to disk`;
  return failed > 0 ? `${name} reports ${failed} failed ${failed === 1 ? "node" : "nodes"}` : undefined;
}
