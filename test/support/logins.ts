/**
 * The files, environment and settings of a login. Strings may contain placeholders: KEYSTONE is Keystone's URL without
 * a version, and SECURED is the same over TLS. AUTHORITY, SERVER, CERTIFICATE_OF_ANNA and KEY_OF_ANNA are the PEM of
 * the CA, the server's certificate, and a client's certificate and key.
 */
export interface Login {
  files?: Record<string, string>;
  environment?: Record<string, string>;
  settings?: Record<string, unknown>;
  /** If both clients must refuse the login, a substring of this package's error message. */
  refused?: string;
}

const auth =
  "auth_url: KEYSTONE/v3, username: anna, password: hush, project_name: shop, user_domain_name: staff, project_domain_name: shops";
const entry = (more = "", inside = auth) => `{auth: {${inside}}${more && `, ${more}`}}`;
const clouds = (more = "", inside = auth) => ({ "clouds.yaml": `clouds:\n  shop: ${entry(more, inside)}\n` });
const shop = { OS_CLOUD: "shop" };
const anna = { OS_AUTH_URL: "KEYSTONE/v3", OS_USERNAME: "anna", OS_PASSWORD: "hush", OS_PROJECT_NAME: "shop" };
const secured = { ...anna, OS_AUTH_URL: "SECURED/v3" };
const pems = {
  "ca.pem": "AUTHORITY",
  "server.pem": "SERVER",
  "anna.pem": "CERTIFICATE_OF_ANNA",
  "anna.key": "KEY_OF_ANNA",
  "home/ca.pem": "AUTHORITY",
  "trusted/ca.pem": "AUTHORITY",
};
const securedClouds = (more = "") => ({ ...pems, ...clouds(more, auth.replace("KEYSTONE", "SECURED")) });
const regions = "regions: [one, {name: two, values: {auth: {project_name: other}, verify: false}}]";

export const logins: Record<string, Login> = {
  // Finding and parsing clouds.yaml.
  "a cloud in clouds.yaml": { files: clouds("region_name: two"), environment: shop },
  "an unknown cloud": {
    files: clouds(),
    environment: { OS_CLOUD: "other" },
    refused: 'cannot find the cloud "other"',
  },
  "OS_CLIENT_CONFIG_FILE overrides the current directory": {
    files: { ...clouds(), "mine.yaml": `clouds: {shop: ${entry("", auth.replace("anna", "berta"))}}` },
    environment: { ...shop, OS_CLIENT_CONFIG_FILE: "mine.yaml" },
  },
  "a missing OS_CLIENT_CONFIG_FILE": {
    files: clouds(),
    environment: { ...shop, OS_CLIENT_CONFIG_FILE: "none.yaml" },
  },
  "clouds.yml": { files: { "clouds.yml": clouds()["clouds.yaml"] }, environment: shop },
  "HOME is ignored": {
    files: { "home/.config/openstack/clouds.yaml": clouds()["clouds.yaml"] },
    environment: { OS_CLOUD: "no-such-cloud", HOME: "home" },
    refused: "clouds.yaml",
  },
  "secure.yaml adds the password": {
    files: {
      ...clouds("", auth.replace("password: hush, ", "")),
      "secure.yaml": "clouds: {shop: {auth: {password: quiet}}}",
    },
    environment: shop,
  },
  "secure.yaml overrides clouds.yaml": {
    files: { ...clouds(), "secure.yaml": "clouds: {shop: {region_name: two, auth: {password: quiet}}}" },
    environment: shop,
  },
  "OS_CLIENT_SECURE_FILE is ignored": {
    files: {
      ...clouds("", auth.replace("password: hush, ", "")),
      "mine.yaml": "clouds: {shop: {auth: {password: quiet}}}",
    },
    environment: { ...shop, OS_CLIENT_SECURE_FILE: "mine.yaml" },
    refused: "set password",
  },
  "a profile": {
    files: {
      ...clouds("profile: big", "username: anna, password: hush, project_id: '7', user_domain_id: d"),
      "clouds-public.yaml": "public-clouds: {big: {region_name: two, auth: {auth_url: KEYSTONE/v3, username: nobody}}}",
    },
    environment: shop,
  },
  "an unknown profile": { files: clouds("profile: big"), environment: shop, refused: "clouds-public.yaml" },
  "a password that is a number": { files: clouds("", auth.replace("hush", "007")), environment: shop },
  "passwords that look like something else": {
    files: clouds("", auth.replace("hush", "0x1F").replace("anna", "yes").replace("shop,", "1e3,")),
    environment: shop,
  },
  "a value that is null": {
    files: clouds("region_name: null", auth.replace("hush", "~")),
    environment: { ...shop, OS_PASSWORD: "quiet" },
  },
  "a merge key": {
    files: {
      "clouds.yaml": `all: &all ${entry("region_name: two")}\nclouds:\n  shop:\n    <<: *all\n    auth: {username: berta}\n`,
    },
    environment: shop,
  },
  "a merge key after a key": {
    files: {
      "clouds.yaml": `all: &all ${entry("region_name: two")}\nclouds:\n  shop:\n    region_name: one\n    <<: *all\n`,
    },
    environment: shop,
  },
  "several merge keys": {
    files: {
      "clouds.yaml": `all: &all ${entry("region_name: two")}\none: &one {region_name: one}\nclouds:\n  shop:\n    <<: [*one, *all]\n`,
    },
    environment: shop,
  },
  "an alias": { files: { "clouds.yaml": `all: &all {${auth}}\nclouds: {shop: {auth: *all}}\n` }, environment: shop },
  "an anchor that contains itself": {
    files: { "clouds.yaml": "clouds: {shop: &shop {auth: {<<: *shop}}}\n" },
    environment: shop,
    refused: "must not contain an alias to itself",
  },
  "a file that is not YAML": {
    files: { "clouds.yaml": "clouds: {shop: [" },
    environment: shop,
    refused: "invalid YAML",
  },

  // Environment variables combined with a clouds.yaml entry.
  "OS_REGION_NAME beside OS_CLOUD": {
    files: clouds("region_name: one"),
    environment: { ...shop, OS_REGION_NAME: "two" },
  },
  "a region by its other name": { files: clouds("region_name: TWO"), environment: shop },
  "an unknown region": {
    files: clouds("region_name: three"),
    environment: shop,
    refused: "in the region three",
  },
  "per-region values": { files: clouds(regions), environment: { ...shop, OS_REGION_NAME: "two" } },
  "per-region values of a region that only the entry names": {
    files: clouds(`${regions}, region_name: two`),
    environment: shop,
  },
  "a password that only the environment has": {
    files: clouds("", auth.replace("password: hush, ", "")),
    environment: { ...shop, OS_PASSWORD: "quiet" },
  },
  "a user and a project beside those of the entry": {
    files: clouds(),
    environment: { ...shop, OS_USERNAME: "berta", OS_PROJECT_NAME: "other", OS_PASSWORD: "quiet" },
  },
  "a project's id beside its name": {
    files: clouds(),
    environment: { ...shop, OS_TENANT_ID: "1", OS_PROJECT_ID: "2" },
  },
  "a token beside a password": { files: clouds(), environment: { ...shop, OS_TOKEN: "one", OS_AUTH_TOKEN: "two" } },
  "an entry without auth": {
    files: { "clouds.yaml": "clouds: {shop: {region_name: two}}" },
    environment: { ...shop, ...anna, OS_DEFAULT_DOMAIN: "default" },
  },
  "an entry without a domain": {
    files: clouds("", "auth_url: KEYSTONE/v3, username: anna, password: hush, project_name: shop"),
    environment: shop,
    refused: "project_domain_name",
  },
  "variables that are set but empty": {
    files: clouds("region_name: two"),
    environment: {
      ...shop,
      OS_REGION_NAME: "",
      OS_PASSWORD: "",
      OS_USERNAME: "",
      OS_CACERT: "",
      OS_INSECURE: "",
      OS_ENDPOINT_TYPE: "",
      OS_AUTH_URL: "",
      OS_PROJECT_ID: "",
      OS_CLIENT_CONFIG_FILE: "",
    },
  },

  // The environment alone.
  "OS_AUTH_URL and related variables": { environment: anna },
  "OS_AUTH_URL with an empty OS_CLOUD": { environment: { ...anna, OS_CLOUD: "" } },
  "a region, a tenant and domains": {
    environment: {
      ...anna,
      OS_REGION_NAME: "two",
      OS_PROJECT_NAME: "",
      OS_TENANT_NAME: "old",
      OS_USER_DOMAIN_NAME: "staff",
      OS_PROJECT_DOMAIN_ID: "shops",
    },
  },
  "tenant variables override project variables": {
    environment: { ...anna, OS_TENANT_ID: "1", OS_PROJECT_ID: "2", OS_TENANT_NAME: "old" },
  },
  "a domain for both": { environment: { ...anna, OS_DOMAIN_NAME: "staff" } },
  "a domain's id and name": {
    environment: { ...anna, OS_USER_DOMAIN_ID: "1", OS_USER_DOMAIN_NAME: "staff" },
    refused: "both user_domain_id and user_domain_name",
  },
  "a domain as scope": { environment: { ...anna, OS_PROJECT_NAME: "", OS_DOMAIN_ID: "1", OS_USER_DOMAIN_ID: "1" } },
  "the system as scope": {
    environment: { ...anna, OS_PROJECT_NAME: "", OS_SYSTEM_SCOPE: "true", OS_USER_DOMAIN_ID: "1" },
  },
  "an invalid OS_SYSTEM_SCOPE": {
    environment: { ...anna, OS_PROJECT_NAME: "", OS_SYSTEM_SCOPE: "all", OS_USER_DOMAIN_ID: "1" },
    refused: "OS_SYSTEM_SCOPE must be true or false",
  },
  "no scope": { environment: { ...anna, OS_PROJECT_NAME: "", OS_USER_DOMAIN_ID: "1" } },
  "a user's id": { environment: { ...anna, OS_USERNAME: "", OS_USER_ID: "1" }, refused: "user_id" },
  "a user's id in clouds.yaml": {
    files: clouds("", "auth_url: KEYSTONE/v3, user_id: '1', password: hush, project_id: '2'"),
    environment: shop,
  },
  "no password": { environment: { ...anna, OS_PASSWORD: "" }, refused: "set password" },
  nothing: { refused: "nothing is given" },

  // Other authentication methods.
  "a token": { environment: { OS_AUTH_URL: "KEYSTONE/v3", OS_TOKEN: "one", OS_AUTH_TOKEN: "two", OS_PROJECT_ID: "1" } },
  "a token without a scope": { environment: { OS_AUTH_URL: "KEYSTONE/v3", OS_TOKEN: "one" }, refused: "project_name" },
  "a token that is used directly": {
    environment: { OS_AUTH_URL: "KEYSTONE/v3", OS_TOKEN: "one", OS_ALLOW_REAUTH: "false" },
  },
  "auth_type token without one": {
    files: clouds("auth_type: v3token"),
    environment: shop,
    refused: "token must be set",
  },
  "an application credential": {
    files: clouds(
      "auth_type: v3applicationcredential",
      "auth_url: KEYSTONE/v3, application_credential_id: a, application_credential_secret: hush",
    ),
    environment: shop,
  },
  "an application credential by its name": {
    environment: {
      OS_AUTH_URL: "KEYSTONE/v3",
      OS_APPLICATION_CREDENTIAL_NAME: "robot",
      OS_APPLICATION_CREDENTIAL_SECRET: "hush",
      OS_USERNAME: "anna",
      OS_PROJECT_NAME: "shop",
    },
  },
  "an application credential without its secret": {
    environment: { OS_AUTH_URL: "KEYSTONE/v3", OS_APPLICATION_CREDENTIAL_ID: "a" },
    refused: "application_credential_secret",
  },
  "a password beside an application credential": {
    environment: { ...anna, OS_APPLICATION_CREDENTIAL_ID: "a", OS_APPLICATION_CREDENTIAL_SECRET: "hush" },
  },

  // Endpoints.
  "an address without a version": { environment: { ...anna, OS_AUTH_URL: "KEYSTONE" } },
  "an address with a slash": { environment: { ...anna, OS_AUTH_URL: "KEYSTONE/" } },
  "an address with a version and a slash": { environment: { ...anna, OS_AUTH_URL: "KEYSTONE/v3/" } },
  OS_ENDPOINT_TYPE: { environment: { ...anna, OS_ENDPOINT_TYPE: "internalURL" } },
  "an invalid OS_ENDPOINT_TYPE": {
    environment: { ...anna, OS_ENDPOINT_TYPE: "private" },
    refused: "public, internal or admin",
  },
  "OS_INTERFACE is ignored": { environment: { ...anna, OS_INTERFACE: "internal" } },
  "interface in clouds.yaml is ignored": { files: clouds("interface: internal"), environment: shop },
  "endpoint_type in clouds.yaml is ignored": { files: clouds("endpoint_type: adminURL"), environment: shop },
  OS_IDENTITY_API_VERSION: { environment: { ...anna, OS_IDENTITY_API_VERSION: "3" } },

  // Settings from Pulumi's configuration or an explicit provider.
  "settings override variables": {
    files: clouds(),
    settings: { cloud: "shop", region: "two", endpointType: "admin" },
    environment: { OS_CLOUD: "other", OS_REGION_NAME: "one", OS_ENDPOINT_TYPE: "internal" },
  },
  "settings alone": {
    settings: {
      authUrl: "KEYSTONE/v3",
      userName: "anna",
      password: "hush",
      tenantName: "shop",
      userDomainName: "staff",
      projectDomainId: "shops",
    },
  },
  "settings that are empty": {
    settings: { userName: "", region: "" },
    environment: { ...anna, OS_REGION_NAME: "two" },
  },
  "an authUrl that is empty": { settings: { authUrl: "" }, environment: anna, refused: "nothing is given" },
  "OS_CLOUD overrides authUrl in the settings": {
    files: clouds(),
    settings: { authUrl: "http://127.0.0.1:1/v3" },
    environment: shop,
  },
  "a password in the settings is ignored if a cloud is named": {
    files: clouds("", auth.replace("password: hush, ", "")),
    settings: { cloud: "shop", password: "quiet" },
    refused: "set password",
  },
  "another default domain": { settings: { defaultDomain: "staff" }, environment: anna },
  "the system as scope in the settings": {
    settings: { systemScope: true },
    environment: { ...anna, OS_PROJECT_NAME: "", OS_USER_DOMAIN_ID: "1" },
  },
  endpointOverrides: {
    settings: { endpointOverrides: { compute: "KEYSTONE/own/", image: "KEYSTONE/other/" } },
    environment: anna,
  },
  cacertFile: {
    files: { "ca.pem": "AUTHORITY" },
    settings: { cacertFile: "ca.pem" },
    environment: { ...secured, OS_CACERT: "none.pem" },
  },
  "insecure as text": { settings: { insecure: "true" }, environment: secured },
  insecure: { settings: { insecure: true }, environment: { ...secured, OS_INSECURE: "false" } },

  // Certificates.
  "a certificate of an unknown authority": { files: pems, environment: secured, refused: "cannot reach the cloud" },
  OS_CACERT: { files: pems, environment: { ...secured, OS_CACERT: "ca.pem" } },
  "OS_CACERT in the home directory": { files: pems, environment: { ...secured, HOME: "home", OS_CACERT: "~/ca.pem" } },
  "OS_CACERT that is the certificate itself": { files: pems, environment: { ...secured, OS_CACERT: "AUTHORITY" } },
  "OS_CACERT with the server's own certificate": { files: pems, environment: { ...secured, OS_CACERT: "server.pem" } },
  "a missing OS_CACERT file": {
    files: pems,
    environment: { ...secured, OS_CACERT: "none.pem" },
    refused: "cacert (OS_CACERT) must be a PEM CERTIFICATE, or the path of a file",
  },
  "OS_CACERT beside OS_CLOUD": {
    files: securedClouds("cacert: none.pem"),
    environment: { ...shop, OS_CACERT: "ca.pem" },
  },
  cacert: { files: securedClouds("cacert: ca.pem"), environment: shop },
  "an authority that the system trusts": { files: pems, environment: { ...secured, SSL_CERT_FILE: "ca.pem" } },
  "a folder that the system trusts": { files: pems, environment: { ...secured, SSL_CERT_DIR: "none:trusted" } },
  "OS_CACERT overrides the system's CAs": {
    files: pems,
    environment: { ...secured, SSL_CERT_FILE: "ca.pem", OS_CACERT: "anna.pem" },
    refused: "cannot reach the cloud",
  },
  OS_INSECURE: { environment: { ...secured, OS_INSECURE: "true" } },
  "an invalid OS_INSECURE": {
    environment: { ...secured, OS_INSECURE: "yes" },
    refused: "OS_INSECURE must be true or false",
  },
  "OS_INSECURE beside OS_CLOUD": { files: securedClouds(), environment: { ...shop, OS_INSECURE: "1" } },
  "verify: false": { files: securedClouds("verify: no"), environment: shop },
  "verify: false with OS_INSECURE=false": {
    files: securedClouds("verify: false"),
    environment: { ...shop, OS_INSECURE: "false" },
    refused: "cannot reach the cloud",
  },
  "verify: false of a profile that has true": {
    files: {
      ...securedClouds("verify: false, profile: big"),
      "clouds-public.yaml": "public-clouds: {big: {verify: true}}",
    },
    environment: shop,
    refused: "cannot reach the cloud",
  },
  "verify: false of a region": {
    files: securedClouds("regions: [{name: two, values: {verify: false}}]"),
    environment: { ...shop, OS_REGION_NAME: "two" },
    refused: "cannot reach the cloud",
  },
  "OS_CERT and OS_KEY": {
    files: pems,
    environment: { ...secured, OS_CACERT: "ca.pem", OS_CERT: "anna.pem", OS_KEY: "anna.key" },
  },
  "OS_CERT without OS_KEY": { files: pems, environment: { ...secured, OS_CACERT: "ca.pem", OS_CERT: "anna.pem" } },
  "a missing OS_KEY file": {
    files: pems,
    environment: { ...secured, OS_CACERT: "ca.pem", OS_CERT: "anna.pem", OS_KEY: "none.key" },
    refused: "key (OS_KEY) must be a PEM PRIVATE KEY, or the path of a file",
  },
  "cert and key": { files: securedClouds("cacert: ca.pem, cert: anna.pem, key: anna.key"), environment: shop },
};
