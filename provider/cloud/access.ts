import type { Inputs } from "../document/inputs";
import { resolveCredentials } from "./credentials";
import { createNovaClient, type Cloud } from "./nova";
import { OpenStackClient } from "./openstack";

/**
 * Returns a function that creates the Nova client on first use. The client is undefined if there are no credentials.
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
