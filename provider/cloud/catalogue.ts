interface Version {
  id: string;
  status: string;
  links: { rel: string; href: string }[];
}

/** Keystone's version discovery response. */
export interface KeystoneVersions {
  versions?: { values?: Version[] };
}

/** The service catalogue that Keystone returns with a token. */
export type ServiceCatalogue = {
  type: string;
  endpoints: { interface: string; region?: string; region_id?: string; url: string }[];
}[];

const withTrailingSlash = (url: string): string => (url.endsWith("/") ? url : `${url}/`);

/**
 * Returns `authUrl` with a trailing slash if it already ends in Keystone's `/v3`. Throws if it ends in `/v2.0`.
 * Otherwise returns undefined, and the caller must use version discovery.
 */
export function parseKeystoneV3Url(authUrl: string): string | undefined {
  const url = withTrailingSlash(authUrl);
  if (url.endsWith("/v2.0/")) throw v3RequiredError(authUrl);
  return url.endsWith("/v3/") ? url : undefined;
}

/** Returns the URL at which Keystone lists its API versions. */
export function versionDiscoveryUrl(authUrl: string): string {
  const url = new URL(authUrl);
  return withTrailingSlash(`${url.origin}${url.pathname.replace(/v[0-9.]+.*$/, "")}`);
}

/** Returns the URL of the v3 API from Keystone's version discovery response. */
export function findKeystoneV3Url({ versions }: KeystoneVersions, authUrl: string): string {
  const usable = (versions?.values ?? []).flatMap(({ id, status, links }) => {
    const href = links.find(({ rel }) => rel === "self")?.href;
    return id.includes("v3") &&
      href &&
      (/^(current|supported|stable)$/i.test(status) || withTrailingSlash(href) === withTrailingSlash(authUrl))
      ? [withTrailingSlash(href)]
      : [];
  });
  if (usable[0] === undefined) throw v3RequiredError(authUrl);
  return usable[0];
}

const v3RequiredError = (authUrl: string): Error =>
  new Error(`cannot find the Keystone v3 API at ${authUrl}: set an auth_url that ends with /v3`);

/** Returns a service's first endpoint with the given interface. If no region is given, any region matches. */
export const findEndpoint = (
  catalogue: ServiceCatalogue,
  service: string,
  endpointInterface: string,
  region?: string,
): string | undefined =>
  catalogue
    .filter(({ type }) => type === service)
    .flatMap(({ endpoints }) => endpoints)
    .find(
      (endpoint) =>
        endpoint.interface === endpointInterface &&
        (region === undefined || [endpoint.region, endpoint.region_id].includes(region)),
    )?.url;
