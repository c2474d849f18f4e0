import type { dynamic } from "@pulumi/pulumi";
import { findAddressPairRefusal } from "../cloud/addressPairs";
import { resolveCredentials } from "../cloud/credentials";
import { OpenStackClient } from "../cloud/openstack";
import type { RawProperties } from "../document/changes";
import type { Inputs, Outputs } from "../document/inputs";
import { hasUnknown } from "../document/unknowns";
import type { CloudFacts, PreviousStackState } from "../index";

/** Refuses to add an endpoint on a network where the project may not share an address between servers. */
export async function checkAddressPairsAllowed({
  document,
  facts: { endpointNetwork },
  before,
}: {
  document: RawProperties;
  facts: CloudFacts;
  before?: PreviousStackState;
}): Promise<dynamic.CheckFailure[]> {
  const { cloud, login } = document as Inputs;
  const hasEndpoint = (before?.cluster as Outputs | undefined)?.endpoint !== undefined;
  if (endpointNetwork === undefined || hasEndpoint || hasUnknown([endpointNetwork, cloud, login])) return [];
  // Without credentials, Neutron's own error stops the run, also before any member is changed.
  const credentials = await resolveCredentials(cloud, login).catch(() => undefined);
  const cause = credentials && (await findAddressPairRefusal(new OpenStackClient(credentials), endpointNetwork));
  if (!cause) return [];
  const reason =
    `cannot be used on this network, because it needs Neutron's allowed address pairs, and ${cause}. ` +
    "Use a network that your project owns, ask the cloud's operator to allow them, or remove `endpoint`";
  return [{ property: "endpoint", reason }];
}
