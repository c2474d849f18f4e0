import { createServer, type Http2Server, type IncomingHttpHeaders } from "node:http2";

/** The gRPC method that the engine calls on the first Ctrl-C, and before it exits. */
const cancelMethod = "/pulumirpc.ResourceProvider/Cancel";

let isWatching = false;
let isCancelled = false;

/**
 * Checks whether the user has cancelled the run with Ctrl-C. Long operations must check this, because after the first
 * Ctrl-C the engine waits for them to finish, which can take hours.
 *
 * Always false in a process without a gRPC server, such as this package's CLI.
 */
export function isRunCancelled(): boolean {
  if (!isWatching) watchForCancel();
  return isCancelled;
}

/**
 * Starts watching for the engine's gRPC `Cancel` call. Pulumi's SDK answers that call without notifying dynamic
 * providers, and does not expose its gRPC server. This function therefore patches the prototype of all HTTP/2 servers
 * to intercept their `stream` events.
 */
function watchForCancel(): void {
  isWatching = true;
  const prototype = Object.getPrototypeOf(createServer()) as Http2Server;
  const emit = prototype.emit as (this: Http2Server, event: string | symbol, ...args: unknown[]) => boolean;
  prototype.emit = function (this: Http2Server, event: string | symbol, ...args: unknown[]): boolean {
    if (event === "stream") isCancelled ||= (args[1] as IncomingHttpHeaders)[":path"] === cancelMethod;
    return emit.call(this, event, ...args);
  };
}
