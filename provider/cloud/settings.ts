/** The OpenStack provider's login settings, with the names that they have in Pulumi's configuration. */
export interface OpenStackProviderSettings {
  cloud?: string;
  authUrl?: string;
  region?: string;
  endpointType?: string;
  cacertFile?: string;
  cert?: string;
  key?: string;
  /** Pulumi passes this setting and the next three either as plain values or as JSON strings. */
  insecure?: boolean | string;
  systemScope?: boolean | string;
  allowReauth?: boolean | string;
  endpointOverrides?: Record<string, string> | string;
  /**
   * The names of the settings that were left out of this object because they are secrets. The list is `["provider"]` if
   * none of the OpenStack provider's settings could be read.
   */
  withheld?: string[];
  /** The remaining login settings, such as `userName`. `authOptionSources` lists them all. */
  [name: string]: unknown;
}

export type Environment = Record<string, string | undefined>;

/**
 * Maps each key in the `auth` section of clouds.yaml to the equivalent OpenStack provider setting, followed by the
 * equivalent environment variables.
 */
export const authOptionSources: Record<string, [string, ...string[]]> = {
  auth_url: ["authUrl", "OS_AUTH_URL"],
  token: ["token", "OS_TOKEN", "OS_AUTH_TOKEN"],
  username: ["userName", "OS_USERNAME"],
  user_id: ["userId", "OS_USER_ID"],
  password: ["password", "OS_PASSWORD"],
  user_domain_id: ["userDomainId", "OS_USER_DOMAIN_ID"],
  user_domain_name: ["userDomainName", "OS_USER_DOMAIN_NAME"],
  project_id: ["tenantId", "OS_TENANT_ID", "OS_PROJECT_ID"],
  project_name: ["tenantName", "OS_TENANT_NAME", "OS_PROJECT_NAME"],
  project_domain_id: ["projectDomainId", "OS_PROJECT_DOMAIN_ID"],
  project_domain_name: ["projectDomainName", "OS_PROJECT_DOMAIN_NAME"],
  domain_id: ["domainId", "OS_DOMAIN_ID"],
  domain_name: ["domainName", "OS_DOMAIN_NAME"],
  default_domain: ["defaultDomain", "OS_DEFAULT_DOMAIN"],
  application_credential_id: ["applicationCredentialId", "OS_APPLICATION_CREDENTIAL_ID"],
  application_credential_name: ["applicationCredentialName", "OS_APPLICATION_CREDENTIAL_NAME"],
  application_credential_secret: ["applicationCredentialSecret", "OS_APPLICATION_CREDENTIAL_SECRET"],
};

/**
 * Returns an OpenStack provider setting, or its environment variable if the setting is undefined. An empty string is
 * returned as undefined, so an empty setting disables the variable.
 */
export const readStringSettingOrEnv = (
  setting: string | undefined,
  environment: Environment,
  variable: string,
): string | undefined => (setting ?? environment[variable]) || undefined;

/** Parses a boolean setting, or else its environment variable. Accepts the same spellings as the OpenStack plugin. */
export function readBooleanSettingOrEnv(
  setting: boolean | string | undefined,
  environment: Environment,
  variable: string,
): boolean | undefined {
  const value = String(setting ?? environment[variable] ?? "");
  if (!value) return undefined;
  if (/^(1|t|T|true|TRUE|True)$/.test(value)) return true;
  if (/^(0|f|F|false|FALSE|False)$/.test(value)) return false;
  throw new Error(
    `${setting === undefined ? "" : "the OpenStack provider setting for "}${variable} must be true or false: ` +
      "correct it, or unset it",
  );
}
