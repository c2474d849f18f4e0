import { addOnFolderOf, unitPathOf, type Installation } from "../../../addOns/installation";
import { endpointNamesOf } from "../../../document/addOns";
import { Refused } from "../../../errors";
import { sh } from "../../../guest/shell";
import type { RunContext } from "../../../member/runContext";
import { renderTemplate, requireSafeConfigValue } from "../../../member/template";
import type { Member } from "../../../planning/spec";
import { lockoutErrorNumbers } from "../accounts/logins";
import type { GaleraGuest } from "../guest";
import type { Options } from "../options";
import { rootSqlClientCommand } from "../sql";

const folder = addOnFolderOf("endpoint");
export const keepalivedUnit = "keepalived.service";
export const keepalivedConfigFile = "/etc/keepalived/keepalived.conf";
export const handOverScript = `${folder}/hand-over`;
/** While this file contains 1, keepalived does not let the member have the address. */
const holdFile = "/run/datastores-endpoint-hold";
/** The time of this file is that of the last check that found the member healthy. */
const healthyFile = "/run/datastores-endpoint-healthy";
/** The errors with which a running server rejects root's local login. MySQL reports a locked account as 3118. */
const rejections = [...lockoutErrorNumbers, 3118].join("|");
const upgradeExclusionFile = "/etc/apt/apt.conf.d/99-datastore-endpoint";
/** The name sorts after datastore.conf, which clears Percona's stop commands. */
const dropInFileOf = ({ vendor }: GaleraGuest): string =>
  unitPathOf(`${vendor.unit}.service.d/zz-datastore-endpoint.conf`);

/** The files of the endpoint that are outside its folder. */
export const sharedFilesOf = (guest: GaleraGuest): string[] => [
  keepalivedConfigFile,
  dropInFileOf(guest),
  upgradeExclusionFile,
  holdFile,
  healthyFile,
];

/**
 * Every stop of the database moves the address first, whether a run, a reboot or an operator stops it. At a shutdown,
 * the order makes keepalived outlive the database.
 */
const dropIn = `[Unit]
After=${keepalivedUnit}

[Service]
ExecStop=-+/usr/bin/timeout 15 ${handOverScript}
ExecStopPost=-+/bin/sh -c "rm -f ${healthyFile}; echo 0 >${holdFile}"
`;

/** Returns the network interface of a member's address. Refuses an endpoint in another subnet. */
async function findInterface(guest: GaleraGuest, member: Member, address: string): Promise<string> {
  const [, name] = /^\d+: ([^\s@]+)/.exec(await guest.probe(sh`ip -o -4 address show to ${member.address}/32`)) ?? [];
  if (name === undefined) throw new Error(`${member.name} has no network interface with the address ${member.address}`);
  if ((await guest.probe(sh`ip -4 route show to match ${address} dev ${name} scope link`)) !== "") return name;
  throw new Refused(
    "cannot have an endpoint outside the members' subnet",
    `${member.name} has ${member.address}, and the endpoint has ${address}`,
    "set `endpoint.address` to a free address in the subnet of all members",
  );
}

/** Returns the endpoint's files on a member. */
export async function installationOf(
  { spec, addOns }: RunContext<Options>,
  guest: GaleraGuest,
  member: Member,
): Promise<Installation> {
  const address = addOns!.endpointAddress!;
  const position = spec.members.findIndex(({ name }) => name === member.name);
  const values = {
    ...{ address, folder, holdFile, healthyFile, rejections },
    self: member.address,
    client: rootSqlClientCommand(guest),
    device: await findInterface(guest, member, address),
    peers: spec.members.filter(({ name }) => name !== member.name).map((peer) => peer.address),
    router: (Number(address.split(".")[3]) % 255) + 1,
    // A member waits 4 ms for each point below 256 before it takes over, so the gaps keep two from doing so at once.
    priority: 250 - position * Math.min(25, Math.floor(240 / spec.members.length)),
  };
  const render = (file: string) => renderTemplate(__dirname, file, requireSafeConfigValue, values);
  const files = {
    [`${folder}/check`]: { text: render("check.sh"), mode: "755" },
    [handOverScript]: { text: render("hand-over.sh"), mode: "755" },
    [keepalivedConfigFile]: render("keepalived.conf"),
    [dropInFileOf(guest)]: dropIn,
    [upgradeExclusionFile]:
      '// An upgrade of keepalived would move the endpoint.\nUnattended-Upgrade::Package-Blacklist { "keepalived"; };\n',
  };
  return { name: "endpoint", files, units: [keepalivedUnit], inputs: endpointNamesOf(addOns) };
}
