import { createHash } from "node:crypto";
import { dirname } from "node:path/posix";
import { apt, failure, runApt } from "../guest/apt";
import type { Guest } from "../guest/guest";
import { installedAmong, majorOf, offeredVersion, versionOn } from "../guest/packages";
import { sh } from "../guest/shell";
import { addSource, type Source } from "../guest/sources";
import type { Member } from "../planning/spec";
import type { RunContext } from "./runContext";
import { refuseOther, type ServerPackage } from "./versions";

/** Says which upgrade a member's packages have had. It lies on the system disk, as they do. */
const upgradedFile = "/usr/local/lib/datastores/upgraded";

/** The packages of a database that are upgraded together, and the unit that runs its server. */
export interface ServerPackages {
  server: ServerPackage;
  /** How the names of these packages begin. */
  families: string[];
  unit: string;
}

/** The upgrade that `upgradeTrigger` asks for, as a sum that does not tell its text; undefined where none is asked for. */
function wantedUpgrade(options: unknown): string | undefined {
  const { upgradeTrigger } = (options ?? {}) as { upgradeTrigger?: string };
  return upgradeTrigger ? createHash("sha256").update(upgradeTrigger).digest("hex") : undefined;
}

/** The upgrade that a guest's packages have had. */
const upgradeOn = async (guest: Guest): Promise<string> =>
  (await guest.probe(sh`cat ${upgradedFile} 2>/dev/null || true`)).trim();

/** A command that says which upgrade a member's packages have had. */
export const tellUpgraded = `echo "upgraded=$(cat ${upgradedFile} 2>/dev/null)"`;

/** Whether a member's packages have had the upgrade that is asked for, by what that command said. */
export function isUpgraded({ upgraded }: Record<string, string | undefined>, { spec }: RunContext): boolean {
  const desired = wantedUpgrade(spec.options);
  return desired === undefined || upgraded === desired;
}

/** Has apt take the database from the source that is wanted, where one is. */
export async function takeSource(guest: Guest, { spec }: RunContext): Promise<void> {
  const { packages } = (spec.options ?? {}) as { packages?: Source };
  if (packages) await addSource(guest, packages);
}

/** Installs what was fetched. Answers why that failed: the server is to start again whatever came of it. */
type Install = () => Promise<Error | undefined>;

/**
 * Fetches the newest release of a member's packages, where an upgrade is due, while its server still runs: what cannot
 * be had stops no server. Answers what installs them once the server is down.
 */
export async function fetchUpgrade(cluster: RunContext, member: Member, packages: ServerPackages): Promise<Install> {
  const desired = wantedUpgrade(cluster.spec.options);
  const guest = await cluster.guest(member.name);
  if (desired === undefined || (await upgradeOn(guest)) === desired) return async () => undefined;
  await takeSource(guest, cluster);
  const names = (await guest.probe(installedAmong(packages.families))).split("\n").filter(Boolean);
  guest.log(`fetches the newest release of ${packages.server.title ?? packages.server.name}`);
  await fetchNewest(guest, names, packages.server);
  return () => installNewest(guest, names, packages.unit, desired);
}

/** Fetches the newest release of packages. Refuses one of another major version, which only `version` may bring. */
async function fetchNewest(guest: Guest, names: string[], server: ServerPackage): Promise<void> {
  const fetched = `/run/datastores/fetched`;
  await runApt(
    guest,
    sh`
rm -f ${fetched}; mkdir -p ${dirname(fetched)}
dpkg --configure -a && fetch 120 ${apt} update && fetch 600 ${apt} install --only-upgrade --allow-change-held-packages --download-only ${names} && touch ${fetched}`,
    900,
  );
  if ((await guest.probe(sh`[ ! -e ${fetched} ] || echo yes`)) === "") throw await failure(guest, "upgrade", names);
  const installed = majorOf(await versionOn(guest, server.name));
  refuseOther(server, installed, `${guest.name} is offered`, await guest.probe(offeredVersion(server.name)));
}

/** Installs packages that were fetched, of a server that is down and stays so. */
async function installNewest(guest: Guest, names: string[], unit: string, sum: string): Promise<Error | undefined> {
  const stayDown = `/run/systemd/system/${unit}.d/upgrade.conf`;
  await runApt(
    guest,
    // Packages start their servers: this one is to start as its restart has it.
    sh`
mkdir -p ${dirname(stayDown)}; printf '[Service]\\nExecCondition=/bin/false\\n' >${stayDown}; systemctl daemon-reload
apt-mark unhold ${names} >/dev/null
${apt} -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold install --only-upgrade ${names} && echo ${sum} >${upgradedFile}
apt-mark hold ${names} >/dev/null
rm -f ${stayDown}; systemctl daemon-reload`,
    1800,
  );
  return (await upgradeOn(guest)) === sum ? undefined : failure(guest, "upgrade", names);
}
