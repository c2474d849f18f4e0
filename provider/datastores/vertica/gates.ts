import { isConnectionLost, Refused, errorMessage } from "../../errors";
import { waitUntil } from "../../waiting";
import type { Guest } from "../../guest/guest";
import { allMembers, memberNameByAddress, type VerticaContext } from "./layout";
import { runQueries } from "./vsql";

/** The timeout, in seconds, for all nodes to report each other as up. */
const gateTimeoutSeconds = 300;

export const nodesQuery = "SELECT node_address, node_name, node_state, is_ephemeral FROM nodes";
export const kSafetyQuery = "SELECT designed_fault_tolerance FROM system";

/** A node of the database. `id` is Vertica's name for the node. */
export interface DatabaseNode {
  id: string;
  state: string;
  isEphemeral: boolean;
}

/** Parses the rows of `nodesQuery` into nodes, keyed by member name. */
export const parseNodes = (cluster: VerticaContext, rows: string[][]): Record<string, DatabaseNode> =>
  Object.fromEntries(
    rows.map(([address = "", id = "", state = "", ephemeral]) => [
      memberNameByAddress(cluster, address),
      { id, state, isEphemeral: ephemeral === "t" },
    ]),
  );

/** Queries one member's node, and returns all nodes of the database as that node sees them. */
export const queryNodes = async (cluster: VerticaContext, guest: Guest): Promise<Record<string, DatabaseNode>> =>
  parseNodes(cluster, (await runQueries(guest, { nodes: nodesQuery })).nodes);

/** Returns whether a Vertica process is running on a member, in any state. */
export const isVerticaRunning = async (guest: Guest): Promise<boolean> =>
  (await guest.probe("pgrep -x vertica || true")) !== "";

/**
 * Finds a member whose Vertica node answers queries. Returns the SSH connection to that member, and the state of all
 * nodes as it reports them. Members that are being removed are tried last.
 */
export async function findRespondingNode(
  cluster: VerticaContext,
): Promise<{ guest: Guest; nodes: Record<string, DatabaseNode> }> {
  const reasons: string[] = [];
  for (const { name } of allMembers(cluster))
    try {
      const guest = await cluster.guest(name);
      return { guest, nodes: await queryNodes(cluster, guest) };
    } catch (error) {
      reasons.push(errorMessage(error));
    }
  throw new Error(`cannot query any database node: ${reasons[0]}. Run \`pulumi refresh\`, then \`pulumi up\``);
}

/** Waits until every node reports all nodes as up, in two consecutive checks. */
export async function waitForAllNodesUp(cluster: VerticaContext): Promise<void> {
  const { guest, nodes } = await findRespondingNode(cluster);
  const problemsReportedBy = async (name: string): Promise<string[]> => {
    try {
      const observed = Object.entries(await queryNodes(cluster, await cluster.guest(name)));
      return observed.flatMap(([other, { state }]) => (state === "UP" ? [] : [`${name} sees ${other} as ${state}`]));
    } catch (error) {
      if (isConnectionLost(error)) throw error;
      return [errorMessage(error)];
    }
  };
  await waitUntil(
    "all nodes to be up",
    { seconds: gateTimeoutSeconds, steady: 2, every: 1000, log: guest.log },
    async () => {
      const problems = (await Promise.all(Object.keys(nodes).map(problemsReportedBy))).flat();
      return problems.length === 0 || problems.join("; ");
    },
  );
}

/** Refuses to stop a node if it is critical to the database, or if a rebalance is running. */
export async function refuseIfUnsafeToStop(cluster: VerticaContext, guest: Guest): Promise<void> {
  const { nodes, critical, rebalances } = await runQueries(guest, {
    nodes: nodesQuery,
    critical: "SELECT node_name FROM critical_nodes",
    rebalances: "SELECT node_name FROM system_sessions WHERE session_type = 'REBALANCE_CLUSTER' AND is_active",
  });
  if (rebalances.length > 0)
    throw new Refused(
      "cannot stop a node during a rebalance",
      `a rebalance is running on ${rebalances.flat().join(", ")}`,
      "wait for the rebalance to finish, then run `pulumi up` again",
    );
  if (critical.flat().includes(parseNodes(cluster, nodes)[guest.name]!.id))
    throw new Refused(
      "cannot stop a critical node, because the database would shut down",
      `critical_nodes lists ${guest.name}`,
      "create a buddy projection for each table, for example with `admintools -t rebalance_data`. Then run `pulumi up` again",
    );
}
