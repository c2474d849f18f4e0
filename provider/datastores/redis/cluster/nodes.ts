import { unionSlots, parseSlots, subtractSlots, formatSlots, type Slots } from "../slots/slots";

/** A slot that is migrating to or from the node whose ID is `peer`. */
export interface MigratingSlot {
  slot: number;
  peer: string;
  way: "out" | "in";
}

/** One line of `CLUSTER NODES` (Redis: CLUSTER NODES, Serialization format). */
export interface Node {
  id: string;
  /** The node's IP address. Undefined if it is unknown. */
  address?: string;
  flags: string[];
  /** The node ID of this replica's primary. Undefined on a primary. */
  of?: string;
  epoch: number;
  /** Whether the cluster bus link to the node is up. */
  connected: boolean;
  /** The slots that the node owns, in Redis's notation: `0-5460 5500`. */
  slots: string;
  /** The migrating slots. A server reports them only on its own line. */
  open: MigratingSlot[];
}

/** Parses the output of `CLUSTER NODES`, which lists every node that a server knows, including itself. */
export const parseClusterNodes = (text: string): Node[] =>
  text
    .split("\n")
    .filter((line) => line.trim() !== "")
    .map((line) => {
      const [id = "", endpoint = "", flags = "", of = "-", , , epoch = "0", link = "", ...slots] = line
        .trim()
        .split(" ");
      // The format is `address:port@bus,hostname`. An IPv6 address contains colons too.
      const address = /^(.*):\d+@\d+/.exec(endpoint)?.[1];
      return {
        id,
        ...(address ? { address } : {}),
        flags: flags.split(","),
        ...(of === "-" ? {} : { of }),
        epoch: Number(epoch),
        connected: link === "connected",
        slots: formatSlots(unionSlots(...slots.filter((each) => !each.startsWith("[")).map(parseSlots))),
        open: slots.flatMap((each): MigratingSlot[] => {
          const [, slot, way, peer] = /^\[(\d+)-([<>])-([0-9a-f]+)\]$/.exec(each) ?? [];
          return slot === undefined ? [] : [{ slot: Number(slot), peer: peer!, way: way === ">" ? "out" : "in" }];
        }),
      };
    });

export const hasMyselfFlag = ({ flags }: Node): boolean => flags.includes("myself");
/** Returns the `CLUSTER NODES` entry with the `myself` flag, which describes the queried server. */
export const findSelfNode = (nodes: Node[]): Node => nodes.find(hasMyselfFlag)!;
/** Returns whether the node is still in handshake, during which its ID is temporary. */
export const isInHandshake = ({ flags }: Node): boolean => flags.includes("handshake");
/** Returns whether the node has completed its handshake and has a known address. */
export const isEstablishedNode = (node: Node): boolean => !isInHandshake(node) && !node.flags.includes("noaddr");
/** Returns whether a majority of primaries consider the node failed, or its address is unknown. */
export const isNodeFailed = ({ flags }: Node): boolean => flags.includes("fail") || flags.includes("noaddr");
/**
 * Returns whether the node is neither connected nor declared failed yet. This happens just after its server has
 * stopped, and during its handshake.
 */
export const isNodeHealthUndecided = (node: Node): boolean =>
  !isNodeFailed(node) &&
  (node.flags.includes("fail?") || isInHandshake(node) || !(node.connected || hasMyselfFlag(node)));
/** Returns the failed primaries that still own slots and have a live replica that may take over. */
export const primariesAwaitingFailover = (nodes: Node[]): Node[] =>
  nodes.filter(
    (node) =>
      isNodeFailed(node) && node.slots !== "" && nodes.some((other) => other.of === node.id && !isNodeFailed(other)),
  );

/**
 * Returns a string that lists the owner of each slot, for comparing the views of different nodes. The slots in
 * `excluded` are left out.
 *
 * Callers exclude migrating slots, because the nodes may never agree on their owner. A node that is importing a slot
 * ignores gossip about who owns it. If the source fails over, that node therefore never learns the new owner (Redis:
 * `cluster.c`, clusterUpdateSlotsConfigWith).
 */
export const slotOwnershipSignature = (nodes: Node[], excluded: Slots = []): string =>
  nodes
    .map(({ id, slots }) => ({ id, slots: formatSlots(subtractSlots(parseSlots(slots), excluded)) }))
    .filter(({ slots }) => slots !== "")
    .map(({ id, slots }) => `${id}[${slots}]`)
    .sort()
    .join(" ");

/** Returns the slots that the server reports as migrating to or from itself. */
export const migratingSlotsOf = (nodes: Node[]): Slots =>
  unionSlots(...nodes.filter(hasMyselfFlag).flatMap(({ open }) => open.map(({ slot }): Slots => [[slot, slot]])));

/**
 * Returns the migrating slots for which the server knows no owner. It answers CLUSTERDOWN to requests for their keys.
 */
export const migratingSlotsWithoutOwner = (nodes: Node[]): Slots => {
  const owned = unionSlots(...nodes.map(({ slots }) => parseSlots(slots)));
  return subtractSlots(migratingSlotsOf(nodes), owned);
};
