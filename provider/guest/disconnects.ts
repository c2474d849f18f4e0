import type { NodeSSH } from "node-ssh";

/** The first recorded reason why each connection ended. */
const endReasons = new WeakMap<NodeSSH, "dropped" | "closed">();

function recordEndReason(ssh: NodeSSH, endReason: "dropped" | "closed"): void {
  if (!endReasons.has(ssh)) endReasons.set(ssh, endReason);
}

/**
 * Listens for an SSH connection to drop, and records the drop. Without an `error` listener, a connection that breaks
 * while idle would crash the provider process, which also serves all other clusters.
 */
export function watchForDroppedConnection(ssh: NodeSSH): void {
  const onDrop = () => recordEndReason(ssh, "dropped");
  ssh.connection?.on("error", onDrop).on("end", onDrop).on("close", onDrop);
}

/** Checks whether the network or the remote host has ended a connection. */
export const hasConnectionDropped = (ssh: NodeSSH): boolean => endReasons.get(ssh) === "dropped";

/** Closes a connection that is no longer needed. */
export function closeConnection(ssh: NodeSSH): void {
  recordEndReason(ssh, "closed");
  ssh.dispose();
}

/**
 * Destroys a connection on which a command hangs. The connection is recorded as closed instead of dropped, so that the
 * run does not reconnect: the command would hang on a new connection too.
 */
export function destroyHungConnection(ssh: NodeSSH): void {
  recordEndReason(ssh, "closed");
  ssh.connection?.destroy();
}
