import { isConnectionLost, Refused, reason } from "../../errors";
import { eventually } from "../../eventually";
import type { Guest } from "../../guest/guest";
import { membersOf, nameOf, type Vertica } from "./places";
import { ask } from "./vsql";

/** The timeout, in seconds, for waits during which no rows move. */
const gateTimeoutSeconds = 300;

export const aboutNodes = "SELECT node_address, node_name, node_state, is_ephemeral FROM nodes";
export const aboutSafety = "SELECT designed_fault_tolerance FROM system";

/** A node of the database. `id` is Vertica's name for the node. */
export interface Node {
  id: string;
  state: string;
  isEphemeral: boolean;
}

/** Parses the rows of `nodesQuery` into nodes, keyed by member name. */
export const nodesIn = (cluster: Vertica, rows: string[][]): Record<string, Node> =>
  Object.fromEntries(
    rows.map(([address = "", id = "", state = "", ephemeral]) => [
      nameOf(cluster, address),
      { id, state, isEphemeral: ephemeral === "t" },
    ]),
  );

/** Returns the nodes of the database, as reported by the node on `guest`. */
export const nodesBy = async (cluster: Vertica, guest: Guest): Promise<Record<string, Node>> =>
  nodesIn(cluster, (await ask(guest, { nodes: aboutNodes })).nodes);

/** Returns whether a Vertica process is running on a guest, in any state. */
export const runsOn = async (guest: Guest): Promise<boolean> => (await guest.probe("pgrep -x vertica || true")) !== "";

/** Returns the first member whose node responds, with its view of all nodes. Leaving members are tried last. */
export async function tellerOf(cluster: Vertica): Promise<{ guest: Guest; nodes: Record<string, Node> }> {
  const reasons: string[] = [];
  for (const { name } of membersOf(cluster))
    try {
      const guest = await cluster.guest(name);
      return { guest, nodes: await nodesBy(cluster, guest) };
    } catch (error) {
      reasons.push(reason(error));
    }
  throw new Error(`cannot query any database node: ${reasons[0]}. Run \`pulumi refresh\`, then \`pulumi up\``);
}

/** Waits until every node reports all nodes as up, in two consecutive checks. */
export async function gate(cluster: Vertica): Promise<void> {
  const { guest, nodes } = await tellerOf(cluster);
  const problemsReportedBy = async (name: string): Promise<string[]> => {
    try {
      const observed = Object.entries(await nodesBy(cluster, await cluster.guest(name)));
      return observed.flatMap(([other, { state }]) => (state === "UP" ? [] : [`${name} sees ${other} as ${state}`]));
    } catch (error) {
      if (isConnectionLost(error)) throw error;
      return [reason(error)];
    }
  };
  await eventually(
    "all nodes to be up",
    { seconds: gateTimeoutSeconds, steady: 2, every: 1000, log: guest.log },
    async () => {
      const problems = (await Promise.all(Object.keys(nodes).map(problemsReportedBy))).flat();
      return problems.length === 0 || problems.join("; ");
    },
  );
}

/** Refuses to stop a node if it is critical to the database, or if a rebalance is running. */
export async function refuseIfNeeded(cluster: Vertica, guest: Guest): Promise<void> {
  const { nodes, critical, rebalances } = await ask(guest, {
    nodes: aboutNodes,
    critical: "SELECT node_name FROM critical_nodes",
    rebalances: "SELECT node_name FROM system_sessions WHERE session_type = 'REBALANCE_CLUSTER' AND is_active",
  });
  if (rebalances.length > 0)
    throw new Refused(
      "cannot stop a node during a rebalance",
      `a rebalance is running on ${rebalances.flat().join(", ")}`,
      "wait for the rebalance to finish, then run `pulumi up` again",
    );
  if (critical.flat().includes(nodesIn(cluster, nodes)[guest.name]!.id))
    throw new Refused(
      "cannot stop a critical node, because the database would shut down",
      `critical_nodes lists ${guest.name}`,
      "create a buddy projection for each table, for example with `admintools -t rebalance_data`. Then run `pulumi up` again",
    );
}
