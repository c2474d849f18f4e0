import { createHmac } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { FileSpec } from "../../guest/files";
import { installPackages } from "../../guest/packages";
import { sh } from "../../guest/shell";
import { mountPoint, volumeMarkerFileName } from "../../guest/volume";
import { unreachableLostMembers } from "../../member/lostMembers";
import type { RunContext } from "../../member/runContext";
import type { Member } from "../../planning/spec";
import { listAuthorities } from "../../security/bundle";
import {
  activate,
  addOnFolderOf,
  beginInstallation,
  finishInstallation,
  isInstalled,
  uninstall,
  unitPathOf,
  type Installation,
} from "../installation";
import type { MemberAddOn } from "../support";

/** Returns the name of the database's systemd unit on a member. */
export type UnitLookup = (cluster: RunContext, member: Member) => string;

const folder = addOnFolderOf("regions");
const excludedFile = `${folder}/excluded.json`;
const fenceUnit = "datastores-fence.service";
const startedFlag = "/run/datastores-fence-started";
const packages = ["python3", "nftables"];
const port = 4571;

const unitText = (database: string): string => `[Unit]
Description=Keeps the members of a lost region out of the cluster
Wants=network-online.target
After=network-online.target var-lib-datastore.mount
Before=${database}
StartLimitIntervalSec=0

[Service]
Type=notify
ExecStart=/usr/bin/python3 -B ${folder}/fence.py
Restart=always
RestartSec=1

[Install]
WantedBy=multi-user.target
`;

/** Returns the lost members' addresses as JSON. A member that still responds is left out, because it leaves in order. */
async function excludedMembersOf(cluster: RunContext): Promise<string> {
  const unreachable = await unreachableLostMembers(cluster);
  const excluded = Object.entries(cluster.addOns?.lostAddresses ?? {}).filter(([name]) => unreachable.includes(name));
  return JSON.stringify(Object.fromEntries(excluded.sort()));
}

async function installationOf(unitOf: UnitLookup, cluster: RunContext, member: Member): Promise<Installation> {
  const unit = unitOf(cluster, member).replace(/(\.service)?$/, ".service");
  const keys = listAuthorities(cluster.authority).map(({ key }) =>
    createHmac("sha256", key).update("fence").digest("hex"),
  );
  const settings = {
    member: member.name,
    unit,
    port,
    keys,
    startedFlag,
    marker: `${mountPoint}/${volumeMarkerFileName}`,
  };
  const files: Record<string, FileSpec> = {
    [`${folder}/fence.py`]: readFileSync(join(__dirname, "fence.py"), "utf8"),
    [`${folder}/settings.json`]: { text: JSON.stringify(settings), mode: "600" },
    [excludedFile]: await excludedMembersOf(cluster),
    [unitPathOf(fenceUnit)]: unitText(unit),
  };
  return { name: "regions", files, units: [fenceUnit] };
}

async function install(unitOf: UnitLookup, cluster: RunContext, member: Member): Promise<void> {
  const guest = await cluster.guest(member.name);
  const installation = await installationOf(unitOf, cluster, member);
  await beginInstallation(guest, installation);
  await installPackages(guest, packages);
  await guest.run(sh`touch ${startedFlag}`);
  await activate(guest, installation);
  await finishInstallation(guest, installation);
}

/** The service with which the members of a cluster with `regions` shut out those of a lost region. See fence.py. */
export const fenceAddOn = (unitOf: UnitLookup): MemberAddOn => ({
  isCurrent: async (cluster, member) =>
    isInstalled(await cluster.guest(member.name), await installationOf(unitOf, cluster, member)),
  preparePackages: async () => packages,
  apply: (cluster, member) => install(unitOf, cluster, member),
  async remove(cluster, member) {
    await uninstall(await cluster.guest(member.name), "regions", [fenceUnit], [unitPathOf(fenceUnit)]);
  },
});

/**
 * Updates the fence on the members that have it, or that need it because a region is lost. This must precede all other
 * changes: a cluster must not start without a region that can still reach it, and a returning member must be let in.
 */
export async function updateFences(fence: MemberAddOn, cluster: RunContext): Promise<void> {
  const update = async (member: Member) => {
    const guest = await cluster.guest(member.name);
    const isNeeded =
      cluster.spec.lost !== undefined || (await guest.probe(sh`ls -d ${folder} 2>/dev/null || true`)) !== "";
    if (isNeeded && !(await fence.isCurrent(cluster, member)))
      await fence.apply(cluster, member, { do: "configure-fence", on: [member.name] });
  };
  await Promise.all(cluster.spec.members.map(update));
}
