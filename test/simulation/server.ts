import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { Nova } from "./cloud";
import { Guests } from "./guests";
import { vaultAnswer } from "./secrets";
import type { Listener, World } from "./world";

type Service = Record<string, (...args: unknown[]) => unknown>;

/** Serves the world's guests, its Nova and the Vault mock on a loopback port, for one `pulumi` command. */
export async function serveWorld(world: World, listener: Listener): Promise<{ url: string; close(): void }> {
  const services: Record<string, object> = { guests: new Guests(world, listener), nova: new Nova(world) };
  async function answer(request: IncomingMessage): Promise<object> {
    const [, service = "", method = ""] = request.url!.split("/");
    const body = await text(request);
    if (service === "v1") return vaultAnswer;
    return { result: await (services[service] as Service)[method]!(...(JSON.parse(body) as unknown[])) };
  }
  const server = createServer((request, response) => {
    void answer(request)
      .catch((error: Error) => ({ error: error.message }))
      .then((body) => response.setHeader("content-type", "application/json").end(JSON.stringify(body)));
  });
  // The provider reuses connections, so the server must not close an idle one.
  server.keepAliveTimeout = 0;
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    close: () => server.close().closeAllConnections(),
  };
}
