/** The identity and scope of a login, with the same keys as the `auth` section of clouds.yaml. */
export type AuthOptions = Record<string, string | undefined>;

/**
 * The body of a Keystone token request. If `identity` is missing, no new token is requested, and the token that the
 * user configured is used as it is.
 */
export interface TokenRequest {
  identity?: object;
  scope?: object;
}

/** Builds the token request that the OpenStack plugin would send. Throws if the options are incomplete or conflict. */
export function buildTokenRequest(options: AuthOptions, type = ""): TokenRequest {
  const auth = withDefaultDomains(options);
  const scope = buildScope(auth);
  if (!auth.token && !type.includes("token")) return { identity: buildIdentity(auth), scope };
  if (!auth.token) throw new Error("token must be set, because auth_type selects token authentication");
  return { identity: scope && { methods: ["token"], token: { id: auth.token } }, scope };
}

const usesApplicationCredential = (auth: AuthOptions): boolean =>
  Boolean(auth.application_credential_id || auth.application_credential_name || auth.application_credential_secret);
const isProjectScoped = (auth: AuthOptions): boolean => Boolean(auth.project_id || auth.project_name);

/**
 * Fills in the user's and the project's domain from `domain_id`, `domain_name` or `default_domain`. This applies only
 * to logins with a project or an application credential.
 */
function withDefaultDomains(auth: AuthOptions): AuthOptions {
  if (!usesApplicationCredential(auth) && !isProjectScoped(auth)) return auth;
  const resolved = { ...auth };
  for (const prefix of ["user", "project"]) {
    const [id, name] = [`${prefix}_domain_id`, `${prefix}_domain_name`] as const;
    resolved[id] = auth[id] || auth.domain_id;
    resolved[name] = auth[name] || auth.domain_name;
    if (!resolved[id] && !resolved[name]) resolved[id] = auth.default_domain;
  }
  return resolved;
}

function buildScope(auth: AuthOptions): object | undefined {
  // An application credential is already scoped to one project.
  if (usesApplicationCredential(auth)) return undefined;
  if (auth.project_id) return { project: { id: auth.project_id } };
  if (auth.project_name)
    return {
      project: {
        name: auth.project_name,
        domain:
          domainReference(auth.project_domain_id, auth.project_domain_name) ??
          throwMissing("the project's domain", "project_domain_name"),
      },
    };
  if (auth.system_scope) return { system: { all: true } };
  const resolved = domainReference(auth.domain_id, auth.domain_name);
  return resolved && { domain: resolved };
}

/** Returns a Keystone domain reference: by ID if there is one, or else by name. */
function domainReference(id?: string, name?: string): object | undefined {
  if (id) return { id };
  return name ? { name } : undefined;
}

function buildIdentity(auth: AuthOptions): object {
  if (auth.password) {
    if (auth.username && auth.user_id) throw new Error("cannot use both username and user_id: remove one of them");
    return { methods: ["password"], password: { user: { ...passwordUser(auth), password: auth.password } } };
  }
  if (!auth.application_credential_id && !auth.application_credential_name)
    return throwMissing("a password, a token or an application credential", "password");
  const secret =
    auth.application_credential_secret ||
    throwMissing("the application credential's secret", "application_credential_secret");
  const credential = auth.application_credential_id
    ? { id: auth.application_credential_id }
    : { name: auth.application_credential_name, user: applicationCredentialOwner(auth) };
  return { methods: ["application_credential"], application_credential: { ...credential, secret } };
}

function passwordUser(auth: AuthOptions): object {
  const [id, name] = [auth.user_domain_id, auth.user_domain_name];
  if (auth.user_id) {
    if (id || name)
      throw new Error(
        "cannot combine user_id with a user domain, such as default_domain: use username instead, or remove the domain",
      );
    return { id: auth.user_id };
  }
  const username = auth.username || throwMissing("the user", "username");
  if (id && name) throw new Error("cannot use both user_domain_id and user_domain_name: remove one of them");
  return { name: username, domain: domainReference(id, name) ?? throwMissing("the user's domain", "user_domain_name") };
}

/** Returns the user who owns an application credential that is given by name. */
function applicationCredentialOwner(auth: AuthOptions): object {
  if (auth.user_id) return { id: auth.user_id };
  return {
    name: auth.username || throwMissing("the user", "username"),
    domain:
      domainReference(auth.user_domain_id, auth.user_domain_name) ??
      throwMissing("the user's domain", "user_domain_name"),
  };
}

const throwMissing = (description: string, key: string): never => {
  throw new Error(`${description} is missing: set ${key} in clouds.yaml, or set OS_${key.toUpperCase()}`);
};
