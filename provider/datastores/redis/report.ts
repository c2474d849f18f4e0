import type { Guest } from "../../guest/guest";
import { releaseOf, versionOn } from "../../guest/packages";
import { sh } from "../../guest/shell";
import { isDown } from "../../guest/unit";
import { reportIfHeld } from "../../member/report";
import type { Member } from "../../planning/spec";
import type { Report } from "../datastore";
import { isLoading, viewOf, type Redis, type Said } from "./cluster/client";
import { vendorOf } from "./settings/configuration";
import { isFirstRewrite, linkOf, type Info } from "./persistence/disk";
import { hasFailed, nobodys, selfOf, type Node } from "./cluster/nodes";
import { rewritesFirst, unitState } from "./observe";
import { written } from "./slots/slots";

/** How one member is at this moment, as it says itself. */
export async function report(cluster: Redis, { name }: Member): Promise<Report> {
  const guest = await cluster.guest(name);
  const { server } = vendorOf(cluster.spec.options);
  const state = await unitState(guest, cluster);
  const version = releaseOf(await versionOn(guest, server));
  const held = await reportIfHeld(guest, { unit: state, server: "the server", wanted: cluster.spec.state });
  if (held) return { ...held, version };
  if (isDown(state)) return { role: "down", state, version, wrong: { what: `the server on ${name} is ${state}` } };
  const { said, why } = await viewOf(guest, cluster.authority);
  if (!said) {
    const isStarting = state === "activating" || isLoading(why);
    const wrong = { what: `the server on ${name} does not answer: ${why}` };
    return { role: isStarting ? "starting" : "silent", state, version, wrong };
  }
  const { info, nodes } = said;
  const wrong = wrongIn(name, await findingsOf(guest, server, said));
  return {
    role: roleOf(selfOf(nodes)),
    version: version ?? info.redis_version,
    state: info.loading === "1" ? "loads its data" : `cluster ${said.cluster.cluster_state}`,
    ...(selfOf(nodes).of !== undefined && { lag: lagOf(info) }),
    ...(wrong !== undefined && { wrong: { what: wrong } }),
  };
}

function roleOf({ of, slots }: Node): string {
  if (of !== undefined) return "replica";
  return slots === "" ? "primary without slots" : "primary";
}

/** How far a replica is behind what it has received: of what it has not received yet it knows nothing. */
function lagOf(info: Info): Report["lag"] {
  const behind = Number(info.slave_read_repl_offset ?? 0) - Number(info.slave_repl_offset ?? 0);
  return { words: `${behind} bytes`, measures: { behind } };
}

/** From so many full syncs a day on, one that has no link yet is taken for one that begins again and again. */
const manySyncs = 3;

/**
 * How often a replica began to copy all of its primary's data within a day and since it was started, which takes one,
 * as its journal says.
 */
const recentSyncs = async (guest: Guest, server: string): Promise<number> =>
  Number(
    await guest.probe(
      sh`journalctl -q -o cat --since=-24h "_SYSTEMD_INVOCATION_ID=$(systemctl show --value -p InvocationID ${server})" | grep -c 'Full resync from' || true`,
    ),
  );

/** What may be wrong with a member that answers. */
interface Findings {
  /** Why a replica does not follow yet. */
  link?: string;
  /** Slots that it takes for nobody's, for their move to it was cut. */
  lost: string;
  /** How often it began to copy all of its primary's data, where it does not follow yet. */
  syncs: number;
  /** Its disk has not yet what it has in memory. */
  unsaved: boolean;
  /** How the last writes to its disk ended. */
  writes: (string | undefined)[];
  /** What it says of the cluster: `ok` or not. */
  state?: string;
  /** How many others it takes for failed. */
  failed: number;
}

async function findingsOf(guest: Guest, server: string, { info, nodes, cluster }: Said): Promise<Findings> {
  const link = selfOf(nodes).of === undefined ? undefined : linkOf(info);
  return {
    link,
    lost: written(nobodys(nodes)),
    syncs: link === undefined ? 0 : await recentSyncs(guest, server),
    unsaved: isFirstRewrite(info, await rewritesFirst(guest, info)),
    writes: [info.aof_last_write_status, info.rdb_last_bgsave_status],
    state: cluster.cluster_state,
    failed: nodes.filter(hasFailed).length,
  };
}

/** The worst that is wrong with a member, in words; undefined where nothing is. */
function wrongIn(name: string, findings: Findings): string | undefined {
  const { link, lost, syncs, unsaved, writes, state, failed } = findings;
  if (state !== "ok")
    return `${name} says that the cluster is ${state}: not every slot is served by a member that most others reach`;
  if (lost !== "")
    return `${name} answers CLUSTERDOWN for slots ${lost}: while they came to it another took over from who gave them. The next \`pulumi up\` brings them to their end`;
  if (link !== undefined && syncs >= manySyncs)
    return `${name} began to copy its primary's data ${syncs} times within a day and does not follow it: clients write more meanwhile than a primary keeps for a replica; \`client-output-buffer-limit\` and \`repl-backlog-size\` in \`configuration\` say how much`;
  if (link !== undefined) return `${name} does not follow its primary: ${link}`;
  if (writes.some((status) => status !== undefined && status !== "ok"))
    return `${name} could not write its data to its disk the last time`;
  if (unsaved) return `${name} has its data in memory, not yet on its disk: it still writes them`;
  return failed > 0 ? `${name} counts ${failed} that do not answer any more` : undefined;
}
