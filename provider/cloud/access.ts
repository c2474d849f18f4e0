import type { Inputs } from "../document/inputs";
import { resolveCredentials } from "./credentials";
import { createNovaClient, type Cloud } from "./nova";
import { OpenStackClient } from "./openstack";

/**
 * Returns a getter that creates the Nova client on first use. The getter yields undefined if no OpenStack credentials
 * are set.
 */
export function lazyCloudClient({
  cloud: name,
  login,
}: Pick<Inputs, "cloud" | "login">): () => Promise<Cloud | undefined> {
  let cloud: Promise<Cloud | undefined> | undefined;
  return () =>
    (cloud ??= resolveCredentials(name, login).then(
      (access) => access && createNovaClient(new OpenStackClient(access)),
    ));
}
