import { mountPoint } from "../../guest/volume";
import type { RunContext } from "../../member/runContext";
import type { Member } from "../../planning/spec";
import type { Options } from "./options";

export type Vertica = RunContext<Options>;

/** The one database of a cluster, and its superuser, who is a user of the guests too. */
export const database = "db";
export const dba = "dbadmin";
export const unit = "verticad.service";
export const port = 5433;

/** The folder on the volume with all that a node has, and the one below it that Vertica makes. */
export const dataDirectory = "vertica";
export const dataPath = `${mountPoint}/${dataDirectory}`;
export const databasePath = `${dataPath}/${database}`;

export const folder = "/etc/datastores/vertica";
/** What only a restart makes count, and the copy that is made at each start of the node. */
export const optionsFile = `${folder}/options`;
export const runningFile = "/run/datastores/vertica-options";
export const optionsText = ({ restartTrigger = "" }: Options): string => `${JSON.stringify(restartTrigger)}\n`;
/** A shell command that makes that copy. */
export const noteOptions = `pgrep -x vertica >/dev/null || install -D ${optionsFile} ${runningFile}`;
/** Has the release for which Vertica's installer last set the host up. */
export const enrolledFile = `${folder}/enrolled`;
export const debFile = "/var/cache/datastores/vertica.deb";

/** All members, the wanted ones first. */
export const membersOf = ({ spec, leaving }: Vertica): Member[] => [...spec.members, ...leaving];

/** The name of the member at an address; the address where there is none. */
export const nameOf = (cluster: Vertica, address: string): string =>
  membersOf(cluster).find((member) => member.address === address)?.name ?? address;
