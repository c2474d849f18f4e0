import { isConnectionLost, Refused, reason } from "../../errors";
import { eventually } from "../../eventually";
import type { Guest } from "../../guest/guest";
import { membersOf, nameOf, type Vertica } from "./places";
import { ask } from "./vsql";

/** Seconds for what moves no rows. */
const gateSeconds = 300;

export const aboutNodes = "SELECT node_address, node_name, node_state, is_ephemeral FROM nodes";
export const aboutSafety = "SELECT designed_fault_tolerance FROM system";

/** A node of the database. `id` is Vertica's own name of it. */
export interface Node {
  id: string;
  state: string;
  isEphemeral: boolean;
}

/** The rows of `aboutNodes`, by members' names. */
export const nodesIn = (cluster: Vertica, rows: string[][]): Record<string, Node> =>
  Object.fromEntries(
    rows.map(([address = "", id = "", state = "", ephemeral]) => [
      nameOf(cluster, address),
      { id, state, isEphemeral: ephemeral === "t" },
    ]),
  );

/** The nodes of the database, as one of them says. */
export const nodesBy = async (cluster: Vertica, guest: Guest): Promise<Record<string, Node>> =>
  nodesIn(cluster, (await ask(guest, { nodes: aboutNodes })).nodes);

/** Whether the process of a node runs on a guest, in whatever state. */
export const runsOn = async (guest: Guest): Promise<boolean> => (await guest.probe("pgrep -x vertica || true")) !== "";

/** The first member whose node answers, and what it says of all nodes. Wanted members are asked first. */
export async function tellerOf(cluster: Vertica): Promise<{ guest: Guest; nodes: Record<string, Node> }> {
  const reasons: string[] = [];
  for (const { name } of membersOf(cluster))
    try {
      const guest = await cluster.guest(name);
      return { guest, nodes: await nodesBy(cluster, guest) };
    } catch (error) {
      reasons.push(reason(error));
    }
  throw new Error(`no node of the database answers: ${reasons[0]}. Run \`pulumi refresh\` and \`pulumi up\` again`);
}

/** Waits until each node says, steadily, that all are up. */
export async function gate(cluster: Vertica): Promise<void> {
  const { guest, nodes } = await tellerOf(cluster);
  const complaintsOf = async (name: string): Promise<string[]> => {
    try {
      const observed = Object.entries(await nodesBy(cluster, await cluster.guest(name)));
      return observed.flatMap(([other, { state }]) => (state === "UP" ? [] : [`${name} sees ${other} as ${state}`]));
    } catch (error) {
      if (isConnectionLost(error)) throw error;
      return [reason(error)];
    }
  };
  await eventually("all nodes to be up", { seconds: gateSeconds, steady: 2, every: 1000, log: guest.log }, async () => {
    const complaints = (await Promise.all(Object.keys(nodes).map(complaintsOf))).flat();
    return complaints.length === 0 || complaints.join("; ");
  });
}

/** Refuses to stop a node that the database cannot do without, or in the middle of a rebalance. */
export async function refuseIfNeeded(cluster: Vertica, guest: Guest): Promise<void> {
  const { nodes, critical, rebalances } = await ask(guest, {
    nodes: aboutNodes,
    critical: "SELECT node_name FROM critical_nodes",
    rebalances: "SELECT node_name FROM system_sessions WHERE session_type = 'REBALANCE_CLUSTER' AND is_active",
  });
  if (rebalances.length > 0)
    throw new Refused(
      "no node stops while rows move",
      `a rebalance runs on ${rebalances.flat().join(", ")}`,
      "run `pulumi up` again once that has ended",
    );
  if (critical.flat().includes(nodesIn(cluster, nodes)[guest.name]!.id))
    throw new Refused(
      "a node stops only while the database can do without it",
      `critical_nodes has ${guest.name}`,
      "give each table a buddy projection, as `admintools -t rebalance_data` does; then run `pulumi up` again",
    );
}
