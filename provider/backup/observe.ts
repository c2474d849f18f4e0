import { parseKeyValues, sh } from "../guest/shell";
import { observeDataVolume } from "../guest/volume";
import type { RunContext } from "../member/runContext";
import { memberNamesOf, type Member } from "../planning/spec";
import { programFiles } from "./program";
import {
  agentSettings,
  checksumFile,
  servicesFor,
  settingsChecksum,
  settingsFile,
  settingsFolder,
  sha256,
  type BackedUpDatastore,
} from "./settings";
import { membersWithData, restoreFolderName, type BackupStatus, type RestoreProgress } from "./support";
import { timerOf, unitFiles } from "./units";

/** Observes a member's backup agent and its restore. It runs no command for a cluster that has never had either. */
export async function observeBackups(
  datastore: BackedUpDatastore,
  cluster: RunContext,
  member: Member,
): Promise<BackupStatus> {
  if (!membersWithData(datastore.support, memberNamesOf(cluster.spec)).includes(member.name)) return {};
  const [backups, restore] = await Promise.all([
    cluster.backupId === undefined ? undefined : observeAgent(datastore, cluster, member),
    cluster.spec.backups?.restore && readRestoreProgress(cluster, member),
  ]);
  return { ...(backups && { backups }), ...(restore && { restore }) };
}

async function observeAgent(
  datastore: BackedUpDatastore,
  cluster: RunContext,
  member: Member,
): Promise<BackupStatus["backups"]> {
  const guest = await cluster.guest(member.name);
  if (!cluster.backup) return (await guest.probe(sh`[ ! -e ${settingsFolder} ] || echo yes`)) ? "unwanted" : undefined;
  const settings = agentSettings(datastore, cluster, member);
  const files = { ...programFiles(datastore.support), ...unitFiles(servicesFor(settings)) };
  const facts = parseKeyValues(
    await guest.probe(sh`echo "files=$(cat ${Object.keys(files)} 2>/dev/null | sha256sum | cut -c -64)"
[ ! -s ${settingsFile} ] || echo "checksum=$(cat ${checksumFile} 2>/dev/null)"
for timer in ${servicesFor(settings).map(timerOf)}; do
  systemctl is-enabled --quiet "$timer" 2>/dev/null && systemctl is-active --quiet "$timer" || echo broken=yes
done
command -v restic >/dev/null && command -v rclone >/dev/null || echo broken=yes`),
  );
  const isCurrent =
    facts.files === sha256(Object.values(files).join("")) &&
    facts.checksum === settingsChecksum(settings, cluster.backup.password) &&
    !facts.broken;
  return isCurrent ? undefined : "outdated";
}

/** Reads a member's copy of the restore's progress, even from a volume that is not mounted. */
export async function readRestoreProgress(cluster: RunContext, member: Member): Promise<RestoreProgress | undefined> {
  const script = `cat "$root/${restoreFolderName}/progress.json" 2>/dev/null || true`;
  const [, text] = await observeDataVolume(await cluster.guest(member.name), cluster.spec.owner, member, script);
  return text.trim() === "" ? undefined : (JSON.parse(text) as RestoreProgress);
}
