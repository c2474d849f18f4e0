import type { Dispatcher } from "undici";
import { endpointOf, thirdOf, unversioned, versioned, type Catalogue, type Versions } from "./catalogue";
import type { Credentials } from "./credentials";
import { reason } from "../errors";

/** Timeout of one request. */
const requestSeconds = 60;
/** A token is renewed when it expires within this many milliseconds. */
const renewBefore = 60_000;

export type Service = "compute" | "image";
type Method = "GET" | "POST" | "DELETE";

/** An error response from OpenStack. The message names the request and quotes the cloud's explanation. */
export class CloudFailed extends Error {
  override name = "CloudFailed";
  constructor(
    what: string,
    readonly code: number,
    why: string,
  ) {
    super(`the cloud returned HTTP ${code} for ${what}: ${why}`);
  }
}

/** Thrown when a request to OpenStack gets no response. */
export class CloudSilent extends Error {
  override name = "CloudSilent";
}

/** Checks whether an error is probably temporary: no response, a server error, or rate limiting. */
export const isOutage = (error: unknown): boolean =>
  error instanceof CloudSilent || (error instanceof CloudFailed && (error.code >= 500 || error.code === 429));

interface Token {
  id: string;
  ends: number;
  endpoints: Record<string, string | undefined>;
}

/** A minimal client for OpenStack's REST API. GET requests are retried after temporary failures. */
export class OpenStack {
  private token?: Promise<Token>;
  /** HTTP agents, by the proxy that they use. */
  private readonly agents = new Map<string | undefined, Promise<Dispatcher>>();

  constructor(private readonly credentials: Credentials) {}

  /** Sends a GET request. Returns the parsed response, or undefined if its body is empty. */
  async ask(service: Service, path: string): Promise<unknown> {
    return this.call(service, "GET", path);
  }

  /** Sends a POST request. Returns the parsed response, or undefined if its body is empty. */
  async tell(service: Service, path: string, body: object): Promise<unknown> {
    return this.call(service, "POST", path, { body });
  }

  /** Sends a DELETE request. */
  async drop(service: Service, path: string): Promise<void> {
    await this.call(service, "DELETE", path);
  }

  /** Sends an authenticated request. If the token is rejected, logs in again and retries once. */
  private async call(
    service: Service,
    method: Method,
    path: string,
    { body, isSecond = false }: { body?: object; isSecond?: boolean } = {},
  ): Promise<unknown> {
    const { id, endpoints } = await this.authenticated();
    const endpoint = endpoints[service];
    if (endpoint === undefined) {
      const { region } = this.credentials;
      const where = region === undefined ? "" : ` in the region ${region}`;
      throw new Error(`the cloud's service catalogue has no ${service} endpoint${where}`);
    }
    const { statusCode, answer } = await this.send(
      `${endpoint}${path}`,
      method,
      { "x-auth-token": id, "openstack-api-version": `${service} ${microversion}` },
      body,
    );
    if (statusCode === 401 && !isSecond) {
      this.token = undefined;
      return this.call(service, method, path, { body, isSecond: true });
    }
    if (statusCode >= 400) throw new CloudFailed(`${method} ${service} ${path}`, statusCode, this.why(answer, id));
    return answer === "" ? undefined : JSON.parse(answer);
  }

  private authenticated(): Promise<Token> {
    const fresh =
      this.token?.then((token) => (token.ends - Date.now() > renewBefore ? token : this.authenticate())) ??
      this.authenticate();
    this.token = fresh;
    fresh.catch(() => {
      this.token = undefined;
    });
    return fresh;
  }

  private async authenticate(): Promise<Token> {
    const { identity, scope, token: given, region, interface: side, endpoints: own = {} } = this.credentials;
    const keystone = await this.keystone();
    const { statusCode, headers, answer } =
      given === undefined
        ? await this.send(`${keystone}auth/tokens`, "POST", {}, { auth: { identity, scope } })
        : await this.send(`${keystone}auth/tokens`, "GET", { "x-auth-token": given, "x-subject-token": given });
    if (statusCode >= 400) throw new CloudFailed(`a login at ${keystone}`, statusCode, this.why(answer));
    const { token } = JSON.parse(answer) as { token: { expires_at: string; catalog: Catalogue } };
    const told = (service: Service) => endpointOf(token.catalog, service, side, region)?.replace(/\/+$/, "");
    const endpoints = { compute: told("compute"), image: told("image")?.replace(/(\/v2)?$/, "/v2") };
    for (const service of ["compute", "image"] as const)
      if (own[service]) endpoints[service] = own[service].replace(/\/+$/, "");
    return { id: String(headers["x-subject-token"]), ends: Date.parse(token.expires_at), endpoints };
  }

  /** Returns the URL of Keystone's v3 API. Uses version discovery if the configured URL has no version. */
  private async keystone(): Promise<string> {
    const { authUrl } = this.credentials;
    const known = versioned(authUrl);
    if (known !== undefined) return known;
    const { statusCode, answer } = await this.send(unversioned(authUrl), "GET", {});
    if (statusCode >= 400)
      throw new CloudFailed(`Keystone version discovery at ${unversioned(authUrl)}`, statusCode, this.why(answer));
    return thirdOf(JSON.parse(answer) as Versions, authUrl);
  }

  /** Returns the error message in a response, with secrets redacted: the cloud or a proxy may echo the request. */
  private why(answer: string, ...tokens: string[]): string {
    const withoutSecrets = (text: string) => [...this.credentials.secrets, ...tokens].reduce(without, text);
    const message = messageIn(answer);
    return message === undefined
      ? withoutSecrets(answer.trim()).slice(0, 300) || "empty response"
      : withoutSecrets(message);
  }

  private async send(url: string, method: Method, headers: Record<string, string>, body?: object) {
    const proxy = this.credentials.proxy?.(url);
    try {
      const agent = this.agents.get(proxy) ?? agentFor(this.credentials, proxy);
      this.agents.set(proxy, agent);
      const dispatcher = await agent;
      const {
        statusCode,
        headers: answered,
        body: answer,
      } = await (
        await import("undici")
      ).request(url, {
        dispatcher,
        method,
        headers: { accept: "application/json", ...(body && { "content-type": "application/json" }), ...headers },
        body: body && JSON.stringify(body),
      });
      return { statusCode, headers: answered, answer: await answer.text() };
    } catch (error) {
      // Name only the proxy's host, because its URL may contain a password.
      const way = proxy ? ` through the proxy ${new URL(proxy).host}` : "";
      throw new CloudSilent(`cannot reach the cloud at ${new URL(url).origin}${way}: ${reason(error)}`, {
        cause: error,
      });
    }
  }
}

/** Creates an HTTP agent. undici is imported lazily, so that a preview without changes does not pay for loading it. */
async function agentFor({ tls }: Credentials, proxy?: string): Promise<Dispatcher> {
  const { Agent, ProxyAgent, interceptors } = await import("undici");
  const times = { bodyTimeout: requestSeconds * 1000, headersTimeout: requestSeconds * 1000 };
  const agent = proxy
    ? new ProxyAgent({ uri: proxy, requestTls: tls, proxyTls: tls, proxyTunnel: false, ...times })
    : new Agent({ connect: tls, ...times });
  return agent.compose(interceptors.retry({ maxRetries: 4, methods: ["GET"], throwOnError: false }));
}

/**
 * The Nova API microversion. 2.47 adds the flavor's name to server details, and 2.54 lets a rebuild change the key pair
 * (Nova: REST API version history).
 */
const microversion = "2.54";

/**
 * Returns the message from an error body such as `{"badRequest": {"code": 400, "message": "…"}}`, or undefined for any
 * other body, such as a proxy's.
 */
function messageIn(answer: string): string | undefined {
  try {
    const [{ message }] = Object.values(JSON.parse(answer) as Record<string, { message?: unknown }>) as [
      { message?: unknown },
    ];
    return typeof message === "string" ? message : undefined;
  } catch {
    return undefined;
  }
}

/** Secrets shorter than this are redacted only as whole words, because they may occur inside unrelated words. */
const telling = 8;

/** Redacts a secret from a string, in both its literal and its JSON-escaped form. */
function without(text: string, secret: string): string {
  const written = [secret, JSON.stringify(secret).slice(1, -1)]
    .map((each) => each.replace(/[$()*+.?[\\\]^{|}]/g, "\\$&"))
    .join("|");
  return text.replace(
    new RegExp(secret.length < telling ? `(?<![\\p{L}\\p{N}])(${written})(?![\\p{L}\\p{N}])` : written, "gu"),
    "[secret]",
  );
}
