import { mountPoint } from "../../guest/volume";
import type { RunContext } from "../../member/runContext";
import type { Member } from "../../planning/spec";
import type { Options } from "./options";

export type Vertica = RunContext<Options>;

/** The name of the cluster's only database. */
export const database = "db";
/** The database superuser, which is also an operating system account on each member. */
export const dba = "dbadmin";
export const unit = "verticad.service";
export const port = 5433;

/** The directory on the volume that holds all of a node's files. Vertica creates `databasePath` inside it. */
export const dataDirectory = "vertica";
export const dataPath = `${mountPoint}/${dataDirectory}`;
export const databasePath = `${dataPath}/${database}`;

export const folder = "/etc/datastores/vertica";
/** The file with the options that take effect only after a restart. */
export const optionsFile = `${folder}/options`;
/** The copy of `optionsFile` that is made each time the node starts. */
export const runningFile = "/run/datastores/vertica-options";
export const optionsText = ({ restartTrigger = "" }: Options): string => `${JSON.stringify(restartTrigger)}\n`;
/** A shell command that copies `optionsFile` to `runningOptionsFile`, unless the node is already running. */
export const noteOptions = `pgrep -x vertica >/dev/null || install -D ${optionsFile} ${runningFile}`;
/** The file that records the release for which Vertica's installer last set up the host. */
export const enrolledFile = `${folder}/enrolled`;
export const debFile = "/var/cache/datastores/vertica.deb";

/** Returns the desired members, followed by the leaving members. */
export const membersOf = ({ spec, leaving }: Vertica): Member[] => [...spec.members, ...leaving];

/** Returns the name of the member with this address, or the address itself if no member has it. */
export const nameOf = (cluster: Vertica, address: string): string =>
  membersOf(cluster).find((member) => member.address === address)?.name ?? address;
