import { connect } from "node:net";

/** Whether this process already polls the Pulumi engine to detect its exit. One poller serves all clusters. */
let watching = false;

/**
 * Makes this process exit soon after the Pulumi engine that started it has died. After `kill -9` of the CLI, the
 * provider would otherwise keep working alongside the next run. Its locks on the members expire on their own.
 */
export function exitWhenPulumiEngineDies(address: string | undefined = process.argv[2]): void {
  if (watching) return;
  const match = /^(?:.*\/\/)?([\w.:[\]-]*):(\d+)$/.exec(address ?? "");
  if (!match) return;
  watching = true;
  let failedProbes = 0;
  const probeEngine = () => {
    const socket = connect({ host: match[1] || "127.0.0.1", port: Number(match[2]), timeout: 1000 });
    socket.unref();
    socket.once("connect", () => {
      failedProbes = 0;
      socket.destroy();
    });
    socket.once("error", () => {
      failedProbes += 1;
      if (failedProbes >= 2) process.exit(1);
    });
  };
  setInterval(probeEngine, 500).unref();
}
