import type { NovaAccess } from "./access";
import { errorMessage, Refused } from "../errors";
import { missingCredentialsAdvice } from "./serverUpdater";
import { CloudFailed } from "./openstack";
import type { Member } from "../planning/spec";

/**
 * Refuses to bootstrap a cluster on entirely new servers and volumes while one of its previous servers may still exist.
 * That would create a second, empty cluster next to the one that has the data. An interrupted rename of the Pulumi
 * resource can cause this situation.
 */
export async function refuseIfPreviousServersExist(
  { members, known = [] }: { members: Member[]; known?: Member[] },
  cloud: NovaAccess,
): Promise<void> {
  const isReused = (previous: Member) =>
    members.some(
      ({ server, volume, address }) =>
        server === previous.server || (volume !== "" && volume === previous.volume) || address === previous.address,
    );
  if (known.length === 0 || known.some(isReused)) return;
  const results = await Promise.all(known.map((previous) => checkServerGone(previous, cloud)));
  const remaining = results.filter((result) => result !== undefined);
  if (remaining.length === 0) return;
  throw new Refused(
    "cannot bootstrap a cluster on new servers while its previous servers may still exist",
    remaining.join("; "),
    "restore the resource's previous name, so that Pulumi keeps its servers. If their data is not needed, delete these servers with `openstack server delete`",
  );
}

/** Returns the reason why a previous server may still exist, or undefined if Nova confirms that it is gone. */
async function checkServerGone({ name, server, region }: Member, cloud: NovaAccess): Promise<string | undefined> {
  const nova = await cloud(region).catch(() => undefined);
  if (!nova) return `cannot look up the server ${server} of ${name}: ${missingCredentialsAdvice}`;
  return nova.server(server).then(
    ({ status }) => `the server ${server} of ${name} still exists (${status})`,
    (error) =>
      error instanceof CloudFailed && error.code === 404
        ? undefined
        : `cannot look up the server ${server} of ${name}: ${errorMessage(error)}`,
  );
}
