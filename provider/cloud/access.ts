import type { Inputs } from "../document/inputs";
import { resolveCredentials } from "./credentials";
import { createNovaClient, type NovaClient } from "./nova";
import { OpenStackClient } from "./openstack";

/**
 * Returns a getter that creates the Nova client on first use. The getter yields undefined if no OpenStack credentials
 * are set.
 */
export function createLazyNovaClient({
  cloud: name,
  login,
}: Pick<Inputs, "cloud" | "login">): () => Promise<NovaClient | undefined> {
  let cloud: Promise<NovaClient | undefined> | undefined;
  return () =>
    (cloud ??= resolveCredentials(name, login).then(
      (access) => access && createNovaClient(new OpenStackClient(access)),
    ));
}
