import type { Inputs } from "../document/inputs";
import { credentials } from "./credentials";
import { cloudOf, type Cloud } from "./nova";
import { OpenStack } from "./openstack";

/**
 * Returns a function that creates the Nova client on first use. The client is undefined if there are no credentials.
 */
export function cloudWhenAsked({
  cloud: name,
  login,
}: Pick<Inputs, "cloud" | "login">): () => Promise<Cloud | undefined> {
  let cloud: Promise<Cloud | undefined> | undefined;
  return () => (cloud ??= credentials(name, login).then((access) => access && cloudOf(new OpenStack(access))));
}
