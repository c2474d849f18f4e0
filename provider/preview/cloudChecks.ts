import type { Inputs, Outputs } from "../document/inputs";
import { membersToRebuild, membersToResize } from "../document/servers";
import { hasUnknown } from "../document/unknowns";
import type { CloudFacts, PreviousStackState } from "../index";
import { checkCloudResources, findRetiredResources, type CloudResourceRequest } from "./cloudResources";
import type { CheckFailures, ClusterRequest, RequirementsInputs } from "./clusterRequest";
import { completeImageFacts } from "./imageFacts";
import { smallestMemoryRequirement } from "./memory";
import { checkQuotas } from "./quota";
import { requestsInRegion } from "./regions";

/** Checks each region that is not lost against the cloud. A failure names its region. */
export async function checkAgainstRegions(
  olds: Partial<ClusterRequest> | undefined,
  news: RequirementsInputs,
  request: ClusterRequest,
): Promise<CheckFailures> {
  if (request.servers.regions === undefined) return checkAgainstCloud(olds, news, request);
  const { lost = [] } = (news.document as Inputs).regions ?? {};
  const checks = Object.entries(news.facts.regions ?? {})
    .filter(([region]) => !lost.includes(region))
    .map(async ([region, facts]) => {
      const local = requestsInRegion(olds, request, region);
      const failures = await checkAgainstCloud(local.olds, { ...news, ...local.request, facts }, local.request, region);
      return failures.map(({ property, reason }) => ({ property, reason: `in ${region}: ${reason}` }));
    });
  return (await Promise.all(checks)).flat();
}

/** Checks that the cloud has the requested resources and enough quota. Prints warnings about retired resources. */
async function checkAgainstCloud(
  olds: Partial<ClusterRequest> | undefined,
  news: RequirementsInputs,
  request: ClusterRequest,
  region?: string,
): Promise<CheckFailures> {
  // A network or key that the same run creates does not affect the other checks.
  const servers = { ...request.servers, network: undefined, subnet: undefined, publicKey: undefined };
  if (hasUnknown([{ ...request, servers }, news.facts])) return [];
  const facts = await completeImageFacts(news, region);
  const added = request.members.filter((name) => !olds?.members?.includes(name));
  const resources = { ...describeChange(olds, news, added), facts };
  const collisions = olds?.members === undefined ? checkNameCollision(request, facts) : [];
  const failures = [...collisions, ...checkCloudResources(resources), ...checkQuotas(request, added, facts, olds)];
  const where = region === undefined ? "" : `in ${region}: `;
  if (failures.length === 0)
    for (const warning of findRetiredResources(resources, request.members))
      console.log(`${request.cluster}: ${where}${warning}`);
  return failures;
}

/** Returns the servers that a change creates, resizes or rebuilds. `added` lists the new members. */
function describeChange(
  olds: Partial<ClusterRequest> | undefined,
  { members, replace = [], servers, document, before }: RequirementsInputs,
  added: string[],
): Omit<CloudResourceRequest, "facts"> {
  const { lost = [], volumeBacked = [], cluster = {} }: Partial<PreviousStackState> = before ?? {};
  const { known = [] } = cluster as Partial<Outputs>;
  const staying = members.filter((name) => !added.includes(name));
  const replaced = replace.filter((name) => !olds?.replace?.includes(name));
  const previous = olds?.servers ?? servers;
  return {
    servers,
    previousServers: olds?.servers,
    created: members.filter((name) => [added, replaced, lost].some((names) => names.includes(name))),
    resized: membersToResize(previous, servers, staying),
    rebuilt: membersToRebuild(previous, servers, staying),
    lost,
    volumeBacked,
    addresses: Object.fromEntries(
      known.filter(({ name }) => members.includes(name)).map(({ name, address }) => [name, address]),
    ),
    memory: smallestMemoryRequirement(document, members, olds?.members === undefined),
  };
}

/**
 * Rejects a new cluster if its Nova key pair already exists. The key pair probably belongs to a cluster of the same
 * name that this stack does not manage. Server names cannot reveal such a collision, because Nova allows duplicates.
 */
const checkNameCollision = ({ cluster }: ClusterRequest, { keyPair }: CloudFacts): CheckFailures =>
  keyPair === undefined
    ? []
    : [
        {
          property: "name",
          reason:
            `cannot create the keypair ${keyPair}, because it already exists. ` +
            `It may belong to another cluster ${cluster} with the same project and stack names. Choose a different name. ` +
            `If nothing uses the keypair, delete it with \`openstack keypair delete ${keyPair}\``,
        },
      ];
