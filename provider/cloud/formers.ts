import type { Cloud } from "./nova";
import { reason, Refused } from "../errors";
import { noCloud } from "./machines";
import { CloudFailed } from "./openstack";
import type { Member } from "../planning/spec";

/**
 * Refuses to go on where all servers and volumes of a cluster are new ones, and a former server may still run: a
 * second, empty cluster would be made beside the one that has the data. That is so after a rename that was cut, for
 * instance.
 */
export async function refuseSecondCluster(
  { members, known = [] }: { members: Member[]; known?: Member[] },
  cloud: () => Promise<Cloud | undefined>,
): Promise<void> {
  const isKept = (former: Member) =>
    members.some(
      ({ server, volume, address }) =>
        server === former.server || (volume !== "" && volume === former.volume) || address === former.address,
    );
  if (known.length === 0 || known.some(isKept)) return;
  const found = await Promise.all(known.map((former) => stillThere(former, cloud)));
  const there = found.filter((each) => each !== undefined);
  if (there.length === 0) return;
  throw new Refused(
    "a cluster is begun on new servers only once its former ones are gone",
    there.join("; "),
    "name the resource as it was, so that Pulumi keeps its servers; or, if their data may go, delete these servers yourself (`openstack server delete`)",
  );
}

/** What keeps a former server from counting as gone; undefined once Nova knows it no more. */
async function stillThere(
  { name, server }: Member,
  cloud: () => Promise<Cloud | undefined>,
): Promise<string | undefined> {
  const nova = await cloud().catch(() => undefined);
  if (!nova) return `Nova cannot be asked for the server of ${name}, ${server}: ${noCloud}`;
  return nova.server(server).then(
    ({ status }) => `the server of ${name}, ${server}, is there, and ${status}`,
    (error) =>
      error instanceof CloudFailed && error.code === 404
        ? undefined
        : `of the server of ${name}, ${server}, Nova says: ${reason(error)}`,
  );
}
