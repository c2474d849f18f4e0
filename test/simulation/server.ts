import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { Nova } from "./cloud";
import { Guests } from "./guests";
import { vaultAnswer } from "./secrets";
import type { Participant } from "./world";

type Service = Record<string, (...args: unknown[]) => unknown>;

/** Serves the guests and Nova of each world below `/INDEX`, and the Vault mock, on a loopback port. */
export async function serveWorlds(participants: Participant[]): Promise<{ url: string; close(): void }> {
  async function answer(request: IncomingMessage): Promise<object> {
    const [, index, name, method = ""] = request.url!.split("/");
    const body = await text(request);
    if (index === "v1") return vaultAnswer;
    const { world, listener } = participants[Number(index)]!;
    const service: object = name === "nova" ? new Nova(world) : new Guests(world, listener);
    return { result: await (service as Service)[method]!(...(JSON.parse(body) as unknown[])) };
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
