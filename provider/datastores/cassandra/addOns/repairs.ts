import { readFileSync } from "node:fs";
import { join } from "node:path";
import {
  activate,
  addOnFolderOf,
  beginInstallation,
  finishInstallation,
  isInstalled,
  timerFiles,
  uninstall,
  type Installation,
} from "../../../addOns/installation";
import type { MemberAddOn } from "../../../addOns/support";
import { installPackages } from "../../../guest/packages";
import { sh } from "../../../guest/shell";
import { mountPoint } from "../../../guest/volume";
import { memberNamesOf, type Member } from "../../../planning/spec";
import type { CassandraContext } from "../cql";
import type { Options } from "../options";
import { clientPackages, clientSource, serverSettingsOf } from "./client";

const folder = addOnFolderOf("repairs");
const stateFile = `${mountPoint}/.repairs.json`;
const unit = "datastores-repair";

const unitFiles = timerFiles(unit, {
  description: "Repairs this member's primary ranges",
  command: `/usr/bin/python3 -B ${folder}/repairs.py`,
  seconds: 240,
  // A repair can hang for good when another member restarts.
  timeout: "3d",
});

function installationOf(cluster: CassandraContext, member: Member): Installation {
  const names = memberNamesOf(cluster.spec);
  const settings = {
    server: serverSettingsOf(cluster, member),
    members: names.length,
    position: names.indexOf(member.name),
  };
  const files = {
    ...unitFiles,
    [`${folder}/client.py`]: clientSource(),
    [`${folder}/repairs.py`]: readFileSync(join(__dirname, "repairs.py"), "utf8"),
    [`${folder}/settings.json`]: { text: JSON.stringify(settings), mode: "600" },
  };
  return { name: "repairs", files, units: [`${unit}.timer`] };
}

/** The schedule that repairs.py keeps. Times are in seconds. */
type Schedule = Record<string, { overdueAt: number; failure?: string }>;

export const repairsAddOn: MemberAddOn<Options> = {
  isCurrent: async (cluster, member) => isInstalled(await cluster.guest(member.name), installationOf(cluster, member)),
  preparePackages: async () => clientPackages,
  async apply(cluster, member) {
    const [guest, installation] = [await cluster.guest(member.name), installationOf(cluster, member)];
    await beginInstallation(guest, installation);
    await installPackages(guest, clientPackages);
    // This entry becomes overdue if the program never gets as far as writing its own schedule.
    const first = { keyspaces: { system_auth: { since: Date.now() / 1000, overdueAt: Date.now() / 1000 + 86_400 } } };
    if ((await guest.probe(sh`[ -s ${stateFile} ] || echo missing`)) !== "")
      await guest.write(stateFile, JSON.stringify(first));
    await activate(guest, installation);
    await finishInstallation(guest, installation);
  },
  remove: async (cluster, { name }) =>
    void (await uninstall(
      await cluster.guest(name),
      "repairs",
      [`${unit}.timer`, `${unit}.service`],
      [...Object.keys(unitFiles), stateFile],
    )),
  async findProblem(cluster, { name }) {
    const text = await (await cluster.guest(name)).probe(sh`cat ${stateFile} 2>/dev/null || echo {}`);
    const { keyspaces = {} } = JSON.parse(text) as { keyspaces?: Schedule };
    const overdue = Object.entries(keyspaces).filter(([, { overdueAt }]) => overdueAt < Date.now() / 1000);
    if (overdue.length === 0) return undefined;
    const cause = overdue.map(([, { failure }]) => failure).find(Boolean);
    const what = `the repair of ${overdue.map(([keyspace]) => keyspace).join(", ")} on ${name} is overdue`;
    return { what: cause ? `${what}: ${cause}` : what, shownBy: `journalctl -n 30 -u ${unit}` };
  },
};
