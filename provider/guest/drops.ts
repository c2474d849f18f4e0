import type { NodeSSH } from "node-ssh";

/** The first cause of each ended connection. */
const endings = new WeakMap<NodeSSH, "dropped" | "closed">();

function noteEnding(ssh: NodeSSH, ending: "dropped" | "closed"): void {
  if (!endings.has(ssh)) endings.set(ssh, ending);
}

/**
 * Watches an established connection. Without an `error` listener, a connection that breaks while idle would end the
 * process, and every other cluster's run with it.
 */
export function watchForDrop(ssh: NodeSSH): void {
  const onDrop = () => noteEnding(ssh, "dropped");
  ssh.connection?.on("error", onDrop).on("end", onDrop).on("close", onDrop);
}

/** Whether the network or the other side has ended a connection. */
export const hasDropped = (ssh: NodeSSH): boolean => endings.get(ssh) === "dropped";

/** Closes a connection that is no longer needed. */
export function close(ssh: NodeSSH): void {
  noteEnding(ssh, "closed");
  ssh.dispose();
}

/** Destroys a connection on which a command hangs. This is not a drop: the command would hang on a new one too. */
export function abandon(ssh: NodeSSH): void {
  noteEnding(ssh, "closed");
  ssh.connection?.destroy();
}
