import { loadCloudEntry, type CloudEntry } from "./cloudsYaml";
import { buildTokenRequest, type AuthOptions, type TokenRequest } from "./identity";
import { proxyForUrl } from "./proxy";
import {
  readBooleanSettingOrEnv,
  authOptionSources,
  readStringSettingOrEnv,
  type Environment,
  type OpenStackProviderSettings,
} from "./settings";
import { loadTlsOptions, type TlsOptions } from "./tls";

/** The credentials and connection settings for an OpenStack cloud. */
export interface Credentials extends TokenRequest {
  /** Keystone's URL, with or without an API version. */
  authUrl: string;
  /** An existing token, which is used without logging in again. */
  token?: string;
  region?: string;
  /** The endpoint interface to use: public, internal or admin. */
  interface: string;
  /** Endpoints that override the service catalogue, by service. */
  endpoints?: Record<string, string>;
  tls?: TlsOptions;
  /** Returns the proxy to use for a URL, if any. */
  proxy?: (address: string) => string | undefined;
  /** Strings that must be redacted from every message. */
  secrets: string[];
}

/**
 * Finds the OpenStack credentials in the same way as Pulumi's OpenStack plugin. The first of these sources wins:
 * 1. The clouds.yaml entry called `name`.
 * 2. The clouds.yaml entry that the provider's `cloud` setting or OS_CLOUD selects.
 * 3. OS_AUTH_URL and the related variables, or the equivalent provider settings.
 *
 * Returns undefined if no source is set. Throws if the credentials are incomplete.
 */
export async function resolveCredentials(
  name?: string,
  settings: OpenStackProviderSettings = {},
  environment: Environment = process.env,
): Promise<Credentials | undefined> {
  const cloud = name || readStringSettingOrEnv(settings.cloud, environment, "OS_CLOUD");
  checkWithheldSettings(settings, name, cloud, environment);
  if (!cloud && !readStringSettingOrEnv(settings.authUrl, environment, "OS_AUTH_URL")) return undefined;
  const region = readStringSettingOrEnv(settings.region, environment, "OS_REGION_NAME");
  // The YAML parser is imported lazily, so that a preview without changes does not pay for loading it.
  const entry = cloud ? loadCloudEntry(cloud, region, environment, await import("yaml")) : {};
  try {
    const auth = cloud ? authFromEntry(entry.auth ?? {}, environment) : authFromSettings(settings, environment);
    return {
      ...buildCredentials(auth, entry, settings, environment),
      region: region ?? (entry.region_name || undefined),
    };
  } catch (error) {
    throw new Error(`${describeSource(cloud)}: ${(error as Error).message}`, { cause: error });
  }
}

/** Describes the source of the credentials, for error messages. */
const describeSource = (cloud: string | undefined): string =>
  cloud ? `the cloud ${cloud} in clouds.yaml` : "the credentials from OS_AUTH_URL and related settings";

/**
 * Builds the credentials from the authentication options. `entry` is the clouds.yaml entry, or empty if there is none.
 */
function buildCredentials(
  auth: AuthOptions,
  entry: CloudEntry,
  settings: OpenStackProviderSettings,
  environment: Environment,
): Credentials {
  const authUrl = auth.auth_url ?? fail("auth_url is missing: set it in clouds.yaml or as OS_AUTH_URL");
  requireIdentityV3(entry.identity_api_version, environment);
  const login = buildTokenRequest(
    { ...auth, system_scope: auth.system_scope ?? environment.OS_SYSTEM_SCOPE },
    entry.auth_type,
  );
  if (!login.identity && readBooleanSettingOrEnv(settings.allowReauth, environment, "OS_ALLOW_REAUTH") !== false)
    fail("a token must have a scope: set project_name or project_id");
  return {
    authUrl,
    ...login,
    ...(!login.identity && { token: auth.token }),
    interface: parseInterface(readStringSettingOrEnv(settings.endpointType, environment, "OS_ENDPOINT_TYPE")),
    endpoints: parseEndpointOverrides(settings),
    tls: loadTlsOptions(
      {
        ca: readStringSettingOrEnv(settings.cacertFile, environment, "OS_CACERT") ?? entry.cacert,
        cert: readStringSettingOrEnv(settings.cert, environment, "OS_CERT") ?? entry.cert,
        key: readStringSettingOrEnv(settings.key, environment, "OS_KEY") ?? entry.key,
        insecure: readBooleanSettingOrEnv(settings.insecure, environment, "OS_INSECURE") ?? entry.verify === false,
      },
      environment,
    ),
    proxy: (address) => proxyForUrl(address, environment),
    secrets: [auth.password, auth.token, auth.application_credential_secret].filter((value) => value !== undefined),
  };
}

/**
 * Returns a clouds.yaml entry's authentication options. Missing options are taken from environment variables.
 *
 * If an option has two variables and both are set, the later one in `authOptionSources` wins: OS_PROJECT_ID overrides
 * OS_TENANT_ID. In `authFromSettings`, the earlier one wins.
 */
const authFromEntry = (auth: AuthOptions, environment: Environment): AuthOptions =>
  Object.fromEntries(
    Object.entries(authOptionSources)
      .map(([key, [, ...variables]]) => [
        key,
        auth[key] || environment[variables.findLast((variable) => environment[variable]) ?? ""],
      ])
      .concat([["system_scope", auth.system_scope]]),
  );

function authFromSettings(settings: OpenStackProviderSettings, environment: Environment): AuthOptions {
  const auth: AuthOptions = Object.fromEntries(
    Object.entries(authOptionSources).map(([key, [setting, ...variables]]) => [
      key,
      (settings[setting] as string | undefined) ||
        environment[variables.find((variable) => environment[variable]) ?? ""],
    ]),
  );
  return {
    ...auth,
    default_domain: auth.default_domain ?? "default",
    system_scope: readBooleanSettingOrEnv(settings.systemScope, environment, "OS_SYSTEM_SCOPE") ? "true" : undefined,
  };
}

/**
 * The environment variable to read in place of each secret provider setting. Using the variable is safe, because these
 * secrets do not determine which user logs in or which cloud is contacted.
 */
const secretVariables: Record<string, string> = {
  password: "OS_PASSWORD",
  token: "OS_TOKEN",
  applicationCredentialSecret: "OS_APPLICATION_CREDENTIAL_SECRET",
  key: "OS_KEY",
};

/**
 * Throws if the login needs an OpenStack provider setting whose value is not available here (`withheld`). Logging in
 * without that setting could contact the wrong cloud.
 *
 * The user and project settings are not needed with a clouds.yaml entry. The OpenStack plugin ignores them in that
 * case.
 */
function checkWithheldSettings(
  { withheld = [] }: OpenStackProviderSettings,
  name: string | undefined,
  cloud: string | undefined,
  environment: Environment,
): void {
  const identityNames = Object.values(authOptionSources).map(([setting]) => setting);
  for (const withheldName of withheld) {
    if (
      ["provider", "cloud"].includes(withheldName)
        ? name
        : (cloud && identityNames.includes(withheldName)) || environment[secretVariables[withheldName] ?? ""]
    )
      continue;
    if (withheldName === "provider")
      fail(
        "cannot read the settings of the explicit OpenStack provider: name its clouds.yaml entry in the `cloud` argument",
      );
    const remedy = secretVariables[withheldName]
      ? `set ${secretVariables[withheldName]} where \`pulumi\` runs`
      : "set it as plain text";
    fail(
      `cannot use the OpenStack provider's ${withheldName}, because it is a secret: ${remedy}, or name a clouds.yaml entry in the \`cloud\` argument`,
    );
  }
}

function requireIdentityV3(configured: string | undefined, environment: Environment): void {
  const version = environment.OS_IDENTITY_API_VERSION || configured;
  if (version && version !== "3")
    fail(
      `identity_api_version must be 3, not ${JSON.stringify(version)}: set it to 3, or unset both it and OS_IDENTITY_API_VERSION`,
    );
}

/**
 * Converts an endpoint type, such as `publicURL`, to an endpoint interface. Like the OpenStack plugin, this provider
 * reads the type only from `endpointType` or OS_ENDPOINT_TYPE, and ignores `interface` in clouds.yaml.
 */
function parseInterface(endpointType = "public"): string {
  const [, endpointInterface] = /^(public|internal|admin)(URL)?$/.exec(endpointType) ?? [];
  return (
    endpointInterface ??
    fail(
      `OS_ENDPOINT_TYPE must be public, internal or admin, not ${JSON.stringify(endpointType)}: correct it, or unset it`,
    )
  );
}

function parseEndpointOverrides({
  endpointOverrides: configured,
}: OpenStackProviderSettings): Record<string, string> | undefined {
  try {
    return typeof configured === "string" ? (JSON.parse(configured || "{}") as Record<string, string>) : configured;
  } catch {
    return fail("the OpenStack provider's endpointOverrides must be a JSON object that maps service names to URLs");
  }
}

const fail = (message: string): never => {
  throw new Error(message);
};
