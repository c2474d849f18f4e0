import { isDeepStrictEqual } from "node:util";
import type { RawProperties } from "../document/changes";
import type { Inputs, Outputs } from "../document/inputs";
import { requestedRegionOf, settingsInRegion } from "../document/regions";
import type { PreviousStackState } from "../index";
import { isSshKeyChanging } from "../security/sshKeys";
import type { CheckFailures, ClusterRequest } from "./clusterRequest";

type PreviousRequest = Partial<ClusterRequest> | undefined;

const refuse = (reason: string): CheckFailures => [{ property: "regions", reason }];

/** Returns the part of a request, and of the previous one, that concerns one region. */
export function requestsInRegion(olds: PreviousRequest, request: ClusterRequest, region: string) {
  const isHere = (name: string) =>
    (requestedRegionOf(request.servers, name) ?? requestedRegionOf(olds?.servers ?? {}, name)) === region;
  const narrow = (whole: ClusterRequest, groups = whole.groups): ClusterRequest => ({
    ...whole,
    members: whole.members.filter(isHere),
    servers: settingsInRegion(whole.servers, region),
    groups:
      groups &&
      Object.fromEntries(
        Object.entries(groups)
          .map(([group, members]) => [group, members.filter(isHere)] as const)
          .filter(([, members]) => members.length > 0),
      ),
  });
  const previous = olds?.members && narrow(olds as ClusterRequest, olds.groups ?? { [request.cluster]: olds.members });
  return { olds: previous, request: narrow(request) };
}

/** Refuses a change that would move a member to another region, because Pulumi would delete its server and volume. */
export function checkMembersKeepRegions(
  olds: PreviousRequest,
  { servers, members }: ClusterRequest,
  before?: PreviousStackState,
): CheckFailures {
  if (!olds?.servers) return [];
  const previous = olds.servers;
  if (servers.regions === undefined)
    return previous.regions ? refuse("cannot be removed. To use one region, list only that region") : [];
  const first = servers.regions[0]!.name;
  const current = members
    .filter((name) => olds.members?.includes(name))
    .map((name) => [name, requestedRegionOf(previous, name) ?? before?.regions?.[name] ?? first] as const);
  const [, home] = current.find(([, region]) => region !== first) ?? [];
  if (previous.regions === undefined && home !== undefined)
    return refuse(`must begin with ${home}, because the existing members are there`);
  const moved = current.filter(([name, region]) => requestedRegionOf(servers, name) !== region);
  if (moved.length === 0) return [];
  const overrides = moved.map(([name, region]) => `"${name}": { region: "${region}" }`).join(", ");
  return refuse(
    `cannot move an existing member to another region. Keep the members where they are with \`memberOverrides: { ${overrides} }\`. ` +
      "To move a member, add one in the other region, and list the old one in `without`",
  );
}

/** Refuses to replace a member in the run in which its region returns, because Pulumi would keep its old server. */
export function checkReturningMembers(
  olds: PreviousRequest,
  { replace = [] }: ClusterRequest,
  before?: PreviousStackState,
): CheckFailures {
  const { lostAddresses = {} } = (before?.cluster ?? {}) as Partial<Outputs>;
  const returning = replace.filter((name) => name in lostAddresses && !olds?.replace?.includes(name));
  return returning.length === 0
    ? []
    : refuse(
        `cannot replace ${returning.join(", ")} until its region has rejoined. Run \`pulumi up\` without \`lost\` and \`replace\` first`,
      );
}

/** Refuses the changes that would need the API of a lost region, or that its members could not catch up with. */
export function checkLostRegions(
  olds: PreviousRequest,
  request: ClusterRequest,
  { document, before }: { document: RawProperties; before?: PreviousStackState },
): CheckFailures {
  const { regions: { lost = [] } = {}, authorities } = document as Inputs;
  if (lost.length === 0) return [];
  const stored = before?.cluster as Outputs | undefined;
  if (!olds?.servers) return refuse("cannot have a lost region in a new cluster. Remove that region from the list");
  const isCaChanging = stored !== undefined && !isDeepStrictEqual(stored.authorities, authorities);
  if (isCaChanging || isSshKeyChanging({ servers: olds.servers }, request))
    return refuse(
      "cannot change `authorities` or the SSH key while a region is lost, because its members would miss the change. Revert it",
    );
  return checkLostMembers(olds as ClusterRequest, request, { lost, stored });
}

function checkLostMembers(
  olds: ClusterRequest,
  { members, servers, replace = [] }: ClusterRequest,
  { lost, stored }: { lost: string[]; stored?: Outputs },
): CheckFailures {
  const created = members.filter(
    (name) =>
      lost.includes(requestedRegionOf(servers, name)!) &&
      (!olds.members.includes(name) || (replace.includes(name) && !olds.replace?.includes(name))),
  );
  if (created.length > 0)
    return refuse(
      `cannot create a server for ${created.join(", ")} in a lost region. Give a new member another region in \`memberOverrides\``,
    );
  // Pulumi spares a resource only if the previous run told it to.
  const newlyLost = lost.filter((region) => !stored?.regions?.lost?.includes(region));
  const removed = olds.members.filter(
    (name) => !members.includes(name) && newlyLost.includes(requestedRegionOf(olds.servers, name)!),
  );
  return removed.length === 0
    ? []
    : refuse(
        `cannot remove ${removed.join(", ")} in the run that marks their region as lost. Remove them in the next run`,
      );
}
