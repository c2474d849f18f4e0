import { Refused } from "../errors";
import { majorAmong, versionOn } from "../guest/packages";
import { lookAtVolume } from "../guest/volume";
import type { Member } from "../planning/spec";
import { softwareOf } from "../planning/versions";
import { otherGuests, type RunContext } from "./runContext";

/** The package whose version is that of the database. */
export interface ServerPackage {
  name: string;
  /** How people call the server, where a message names it before its version. */
  title?: string;
}

/** Whether Debian's version of a package, as in `1:10.11.6-0+deb12u1`, is of the wanted major version. */
export const isVersion = ({ version }: { version?: string }, debian: string): boolean =>
  version === undefined || debian.replace(/^\d+:/, "").startsWith(`${version}.`);

/** The wanted version, or the one that other members have where `version` names none. */
const versionOfAll = async (cluster: RunContext, name: string, server: ServerPackage): Promise<string | undefined> =>
  softwareOf(cluster.spec.options).version ?? (await majorAmong(otherGuests(cluster, name), server.name));

/**
 * The version that a member is to get: where neither `version` nor another member tells one, that which its data were
 * opened by last.
 */
export const versionToInstall = async (
  cluster: RunContext,
  member: Member,
  server: ServerPackage,
): Promise<string | undefined> =>
  (await versionOfAll(cluster, member.name, server)) ??
  (await lookAtVolume(await cluster.guest(member.name), cluster.spec.owner, member, ":"))[0].writtenBy;

/**
 * Refuses to start a member that has another major version than is wanted, or than the others have where `version` names
 * none. Asked at each start, for its packages may have been installed before the others had a version.
 */
export async function refuseOtherThanOthers(
  cluster: RunContext,
  { name }: Member,
  server: ServerPackage,
): Promise<void> {
  const version = await versionOfAll(cluster, name, server);
  const guest = await cluster.guest(name);
  refuseOther(server, version, `${name} has`, await versionOn(guest, server.name));
}

/** Refuses a package's version that is of another major version than the wanted one. */
export function refuseOther(server: ServerPackage, desired: string | undefined, who: string, debian: string): void {
  const version = debian.trim();
  if (version === "" || isVersion({ version: desired }, version)) return;
  const observed = [who, server.title, version].filter(Boolean).join(" ");
  throw new Refused(
    "members run one major version of the database, the one that `version` names",
    `${observed}, wanted ${desired}`,
    "give `image` one whose package sources have that version, or `version` the one that `image` has; before there is a cluster, `version` may be left out",
  );
}
