import type { NodeSSH } from "node-ssh";

/** The first recorded reason why each connection ended. */
const endings = new WeakMap<NodeSSH, "dropped" | "closed">();

function noteEnding(ssh: NodeSSH, ending: "dropped" | "closed"): void {
  if (!endings.has(ssh)) endings.set(ssh, ending);
}

/**
 * Records when an established connection drops. Without an `error` listener, a connection that breaks while idle would
 * crash the process, and with it the runs of all other clusters.
 */
export function watchForDrop(ssh: NodeSSH): void {
  const onDrop = () => noteEnding(ssh, "dropped");
  ssh.connection?.on("error", onDrop).on("end", onDrop).on("close", onDrop);
}

/** Checks whether the network or the remote host has ended a connection. */
export const hasDropped = (ssh: NodeSSH): boolean => endings.get(ssh) === "dropped";

/** Closes a connection that is no longer needed. */
export function close(ssh: NodeSSH): void {
  noteEnding(ssh, "closed");
  ssh.dispose();
}

/**
 * Destroys a connection on which a command hangs. This does not count as a drop, because the command would hang on a
 * new connection too.
 */
export function abandon(ssh: NodeSSH): void {
  noteEnding(ssh, "closed");
  ssh.connection?.destroy();
}
