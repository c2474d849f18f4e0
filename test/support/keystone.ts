import { createServer, type IncomingMessage, type RequestListener, type Server } from "node:http";
import { createServer as createSecure, type ServerOptions } from "node:https";
import type { AddressInfo } from "node:net";
import type { TLSSocket } from "node:tls";

/**
 * A fake cloud that accepts every login and records its requests. It has two regions, each with three endpoints per
 * service.
 */
export class Keystone {
  private server?: Server;

  constructor(readonly asked: object[] = []) {}

  /** Starts the server, and returns the Keystone URL without a version. */
  async start(tls?: ServerOptions): Promise<string> {
    const answer: RequestListener = (request, response) =>
      void this.answer(request).then(({ code, body }) =>
        response
          .writeHead(code, { "content-type": "application/json", "x-subject-token": "a-token" })
          .end(JSON.stringify(body)),
      );
    this.server = tls ? createSecure(tls, answer) : createServer(answer);
    await new Promise<void>((resolve) => this.server!.listen(0, "127.0.0.1", resolve));
    return `http${tls ? "s" : ""}://127.0.0.1:${(this.server.address() as AddressInfo).port}/identity`;
  }

  stop(): void {
    this.server?.closeAllConnections();
    this.server?.close();
  }

  private async answer(request: IncomingMessage): Promise<{ code: number; body: object }> {
    let text = "";
    for await (const part of request) text += String(part);
    const { method, url = "", headers, socket } = request;
    const client = (socket as TLSSocket).getPeerCertificate?.()?.subject?.CN;
    this.asked.push({
      what: `${method} ${url}`,
      ...(text && { body: JSON.parse(text) as object }),
      ...(headers["x-auth-token"] && { token: headers["x-auth-token"] }),
      ...(client && { client }),
    });
    const here = `${(socket as TLSSocket).encrypted ? "https" : "http"}://${headers.host}`;
    if (url === "/identity/") {
      const version = (id: string, status: string, path: string) => ({
        id,
        status,
        links: [{ rel: "self", href: `${here}${path}` }],
      });
      return {
        code: 300,
        body: {
          versions: { values: [version("v2.0", "deprecated", "/old/v2.0/"), version("v3.14", "stable", "/found/v3/")] },
        },
      };
    }
    if (!url.endsWith("/v3/auth/tokens")) return { code: 200, body: {} };
    const endpoints = (path: string) =>
      ["one", "two"].flatMap((region) =>
        ["admin", "internal", "public"].map((side) => ({
          interface: side,
          region: region.toUpperCase(),
          region_id: region,
          url: `${here}/${region}/${side}/${path}`,
        })),
      );
    const catalog = [
      { type: "image", endpoints: [] },
      { type: "compute", endpoints: endpoints("compute/v2.1") },
      { type: "image", endpoints: endpoints("image") },
    ];
    return {
      code: method === "POST" ? 201 : 200,
      body: { token: { expires_at: new Date(Date.now() + 3600_000).toISOString(), catalog } },
    };
  }
}
