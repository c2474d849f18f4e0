import type { Dispatcher } from "undici";
import {
  findEndpoint,
  findKeystoneV3Url,
  versionDiscoveryUrl,
  parseKeystoneV3Url,
  type ServiceCatalogue,
  type KeystoneVersions,
} from "./catalogue";
import type { Credentials } from "./credentials";
import { errorMessage } from "../errors";

/** Timeout of one request. */
const requestTimeoutSeconds = 60;
/** A token is renewed when it expires within this many milliseconds. */
const renewMarginMs = 60_000;

export type OpenStackServiceType = "compute" | "image" | "volumev3" | "network";
type Method = "GET" | "POST" | "DELETE";

/** An error response from OpenStack. The message names the request and quotes the cloud's explanation. */
export class CloudFailed extends Error {
  override name = "CloudFailed";
  constructor(
    request: string,
    readonly code: number,
    details: string,
  ) {
    super(`the cloud returned HTTP ${code} for ${request}: ${details}`);
  }
}

/** Thrown when a request to OpenStack gets no response. */
export class CloudUnreachable extends Error {
  override name = "CloudUnreachable";
}

/** Checks whether an error is probably temporary: no response, a server error, or rate limiting. */
export const isTransientApiError = (error: unknown): boolean =>
  error instanceof CloudUnreachable || (error instanceof CloudFailed && (error.code >= 500 || error.code === 429));

interface RequestOptions {
  body?: object;
  /** The microversion of a request to Nova. */
  microversion?: string;
  isRetry?: boolean;
}

/** Returns the result of a request, or undefined if the cloud responds that the resource does not exist. */
export const unlessNotFound = <T>(request: Promise<T>): Promise<T | undefined> =>
  request.catch((error) => {
    if (error instanceof CloudFailed && error.code === 404) return undefined;
    throw error;
  });

interface Token {
  id: string;
  expiresAt: number;
  endpoints: Record<string, string | undefined>;
}

/** A minimal client for OpenStack's REST API. GET requests are retried after temporary failures. */
export class OpenStackClient {
  private token?: Promise<Token>;
  /** HTTP agents, by the proxy that they use. */
  private readonly agents = new Map<string | undefined, Promise<Dispatcher>>();

  constructor(private readonly credentials: Credentials) {}

  /** Sends a GET request. Returns the parsed response, or undefined if its body is empty. */
  async get(service: OpenStackServiceType, path: string, microversion?: string): Promise<unknown> {
    return this.call(service, "GET", path, { microversion });
  }

  /** Sends a POST request. Returns the parsed response, or undefined if its body is empty. */
  async post(service: OpenStackServiceType, path: string, body: object, microversion?: string): Promise<unknown> {
    return this.call(service, "POST", path, { body, microversion });
  }

  /** Sends a DELETE request. */
  async delete(service: OpenStackServiceType, path: string): Promise<void> {
    await this.call(service, "DELETE", path);
  }

  /** Sends an authenticated request. If the token is rejected, logs in again and retries once. */
  private async call(
    service: OpenStackServiceType,
    method: Method,
    path: string,
    { body, microversion = defaultMicroversion, isRetry = false }: RequestOptions = {},
  ): Promise<unknown> {
    const { id, endpoints } = await this.authenticated();
    const endpoint = endpoints[service];
    if (endpoint === undefined) {
      const { region } = this.credentials;
      const inRegion = region === undefined ? "" : ` in the region ${region}`;
      throw new Error(`the cloud's service catalogue has no ${service} endpoint${inRegion}`);
    }
    const { statusCode, answer: responseBody } = await this.send(
      `${endpoint}${path}`,
      method,
      { "x-auth-token": id, ...(service === "compute" && { "openstack-api-version": `compute ${microversion}` }) },
      body,
    );
    if (statusCode === 401 && !isRetry) {
      this.token = undefined;
      return this.call(service, method, path, { body, microversion, isRetry: true });
    }
    if (statusCode >= 400)
      throw new CloudFailed(`${method} ${service} ${path}`, statusCode, this.redactedErrorMessage(responseBody, id));
    return responseBody === "" ? undefined : JSON.parse(responseBody);
  }

  private authenticated(): Promise<Token> {
    const fresh =
      this.token?.then((token) => (token.expiresAt - Date.now() > renewMarginMs ? token : this.authenticate())) ??
      this.authenticate();
    this.token = fresh;
    fresh.catch(() => {
      this.token = undefined;
    });
    return fresh;
  }

  private async authenticate(): Promise<Token> {
    const {
      identity,
      scope,
      token: existingToken,
      region,
      interface: endpointInterface,
      endpoints: overrides = {},
    } = this.credentials;
    const keystone = await this.keystoneUrl();
    const {
      statusCode,
      headers,
      answer: responseBody,
    } = existingToken === undefined
      ? await this.send(`${keystone}auth/tokens`, "POST", {}, { auth: { identity, scope } })
      : await this.send(`${keystone}auth/tokens`, "GET", {
          "x-auth-token": existingToken,
          "x-subject-token": existingToken,
        });
    if (statusCode >= 400)
      throw new CloudFailed(`a login at ${keystone}`, statusCode, this.redactedErrorMessage(responseBody));
    const { token } = JSON.parse(responseBody) as { token: { expires_at: string; catalog: ServiceCatalogue } };
    const fromCatalogue = (service: string) =>
      findEndpoint(token.catalog, service, endpointInterface, region)?.replace(/\/+$/, "");
    const endpoints = {
      compute: fromCatalogue("compute"),
      image: fromCatalogue("image")?.replace(/(\/v2)?$/, "/v2"),
      network: fromCatalogue("network")?.replace(/(\/v2\.0)?$/, "/v2.0"),
      volumev3: fromCatalogue("volumev3") ?? fromCatalogue("block-storage"),
    };
    for (const service of ["compute", "image", "volumev3"] as const)
      if (overrides[service]) endpoints[service] = overrides[service].replace(/\/+$/, "");
    return { id: String(headers["x-subject-token"]), expiresAt: Date.parse(token.expires_at), endpoints };
  }

  /** Returns the URL of Keystone's v3 API. Uses version discovery if the configured URL has no version. */
  private async keystoneUrl(): Promise<string> {
    const { authUrl } = this.credentials;
    const explicitUrl = parseKeystoneV3Url(authUrl);
    if (explicitUrl !== undefined) return explicitUrl;
    const { statusCode, answer: responseBody } = await this.send(versionDiscoveryUrl(authUrl), "GET", {});
    if (statusCode >= 400)
      throw new CloudFailed(
        `Keystone version discovery at ${versionDiscoveryUrl(authUrl)}`,
        statusCode,
        this.redactedErrorMessage(responseBody),
      );
    return findKeystoneV3Url(JSON.parse(responseBody) as KeystoneVersions, authUrl);
  }

  /** Returns the error message in a response, with secrets redacted: the cloud or a proxy may echo the request. */
  private redactedErrorMessage(responseBody: string, ...tokens: string[]): string {
    const withoutSecrets = (text: string) => [...this.credentials.secrets, ...tokens].reduce(redact, text);
    const message = parseErrorMessage(responseBody);
    return message === undefined
      ? withoutSecrets(responseBody.trim()).slice(0, 300) || "empty response"
      : withoutSecrets(message);
  }

  private async send(url: string, method: Method, headers: Record<string, string>, body?: object) {
    const proxy = this.credentials.proxy?.(url);
    try {
      const agent = this.agents.get(proxy) ?? createAgent(this.credentials, proxy);
      this.agents.set(proxy, agent);
      const dispatcher = await agent;
      const {
        statusCode,
        headers: responseHeaders,
        body: responseBody,
      } = await (
        await import("undici")
      ).request(url, {
        dispatcher,
        method,
        headers: { accept: "application/json", ...(body && { "content-type": "application/json" }), ...headers },
        body: body && JSON.stringify(body),
      });
      return { statusCode, headers: responseHeaders, answer: await responseBody.text() };
    } catch (error) {
      // Name only the proxy's host, because its URL may contain a password.
      const viaProxy = proxy ? ` through the proxy ${new URL(proxy).host}` : "";
      throw new CloudUnreachable(
        `cannot reach the cloud at ${new URL(url).origin}${viaProxy}: ${errorMessage(error)}`,
        {
          cause: error,
        },
      );
    }
  }
}

/** Creates an HTTP agent. undici is imported lazily, so that a preview without changes does not pay for loading it. */
async function createAgent({ tls }: Credentials, proxy?: string): Promise<Dispatcher> {
  const { Agent, ProxyAgent, interceptors } = await import("undici");
  const timeouts = { bodyTimeout: requestTimeoutSeconds * 1000, headersTimeout: requestTimeoutSeconds * 1000 };
  const agent = proxy
    ? new ProxyAgent({ uri: proxy, requestTls: tls, proxyTls: tls, proxyTunnel: false, ...timeouts })
    : new Agent({ connect: tls, ...timeouts });
  return agent.compose(interceptors.retry({ maxRetries: 4, methods: ["GET"], throwOnError: false }));
}

/**
 * The Nova API microversion to request. Version 2.47 added the flavor's name to server details, and 2.54 lets a rebuild
 * change the key pair. See Nova's REST API version history.
 */
const defaultMicroversion = "2.54";

/**
 * Returns the message from an error body such as `{"badRequest": {"code": 400, "message": "…"}}`, or undefined for any
 * other body, such as a proxy's.
 */
function parseErrorMessage(responseBody: string): string | undefined {
  try {
    const [{ message }] = Object.values(JSON.parse(responseBody) as Record<string, { message?: unknown }>) as [
      { message?: unknown },
    ];
    return typeof message === "string" ? message : undefined;
  } catch {
    return undefined;
  }
}

/** Secrets shorter than this are redacted only as whole words, because they may occur inside unrelated words. */
const minDistinctiveLength = 8;

/** Redacts a secret from a string, in both its literal and its JSON-escaped form. */
function redact(text: string, secret: string): string {
  const pattern = [secret, JSON.stringify(secret).slice(1, -1)]
    .map((form) => form.replace(/[$()*+.?[\\\]^{|}]/g, "\\$&"))
    .join("|");
  return text.replace(
    new RegExp(
      secret.length < minDistinctiveLength ? `(?<![\\p{L}\\p{N}])(${pattern})(?![\\p{L}\\p{N}])` : pattern,
      "gu",
    ),
    "[secret]",
  );
}
