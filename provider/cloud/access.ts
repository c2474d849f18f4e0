import type { Inputs } from "../document/inputs";
import { resolveCredentials } from "./credentials";
import { createNovaClient, type NovaClient } from "./nova";
import { OpenStackClient } from "./openstack";

/**
 * Returns the Nova client of a region, or of the OpenStack provider's own region if none is given. Returns undefined if
 * no OpenStack credentials are set.
 */
export type NovaAccess = (region?: string) => Promise<NovaClient | undefined>;

/** Returns a getter that creates each region's Nova client on first use. */
export function createLazyNovaClient({ cloud: name, login }: Pick<Inputs, "cloud" | "login">): NovaAccess {
  const clients = new Map<string | undefined, Promise<NovaClient | undefined>>();
  const connect = async (region?: string) => {
    const access = await resolveCredentials(name, region === undefined ? login : { ...login, region });
    return access && createNovaClient(new OpenStackClient(access));
  };
  return (region) => {
    if (!clients.has(region)) clients.set(region, connect(region));
    return clients.get(region)!;
  };
}
