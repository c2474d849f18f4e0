import { claimDataScriptPath } from "../../../guest/guard";
import { sh } from "../../../guest/shell";
import {
  dataDirectory,
  legacyUpgradeInfoFile,
  recoveredPositionFile,
  upgradeInfoFile,
  unsecuredMarkerFile,
} from "../settings/configuration";
import { isKnownUuid, type DataDirectoryState } from "../status";
import { transferCompleteCondition } from "../join/transfer";
import type { Vendor } from "../vendors/vendor";

/** A shell script that prints the state of the data below `$root`, read from Galera's and InnoDB's files. */
export const inspectDataScript = `
data=$root/${dataDirectory}
[ ! -e "$data/ibdata1" ] || echo tablespace=yes
echo "tables=$(cat "$data/${upgradeInfoFile}" 2>/dev/null || cat "$data/${legacyUpgradeInfoFile}" 2>/dev/null || true)"
[ ! -e "$data/${unsecuredMarkerFile}" ] || echo fresh=yes
[ ! -e "$data/sst_in_progress" ] && [ ! -e "$data/.sst" ] || echo transfer=yes
${transferCompleteCondition} || echo cut=yes
[ ! -s "$data/grastate.dat" ] || sed -n 's/^\\(uuid\\|seqno\\|safe_to_bootstrap\\): */\\1=/p' "$data/grastate.dat"`;

export const positionRecoveryUnit = "datastores-position";
/** A shell condition that is true while the position is being recovered. The oneshot unit is `activating` then. */
export const isReplayingLogCondition = `[[ $(systemctl is-active ${positionRecoveryUnit} || true) = activ* ]]`;

/**
 * Returns a script that starts a unit in which the database recovers its position and writes it to the position file.
 * If a run and the recovery agent both request this, they share one unit.
 */
export function recoverPositionScript({ optionsFile, recover: recoverCommand }: Vendor): string {
  const [unit, resultFile] = [positionRecoveryUnit, recoveredPositionFile];
  const recoverScript = `[ ! -e ${claimDataScriptPath} ] || ${claimDataScriptPath} >&2 || exit; ${recoverCommand} >${resultFile}.log 2>&1; cat ${resultFile}.log >&2; grep 'Recovered position' ${resultFile}.log >${resultFile}.new; mv ${resultFile}.new ${resultFile}`;
  const startCommand = sh`systemd-run --quiet --collect --no-block --unit=${unit} --service-type=oneshot /bin/bash -c ${recoverScript}`;
  return `[ -e ${optionsFile} ] || exit 0; mkdir -p /run/datastores
[ ! -s ${resultFile} ] || exit 0
${isReplayingLogCondition} || ${startCommand} || ${isReplayingLogCondition}`;
}

const unknownUuid = "00000000-0000-0000-0000-000000000000";

/** The values read from a data directory's files, by name. */
export type DataDirectoryFacts = Record<string, string | undefined>;

/** Classifies a data directory as empty, whole, torn or partial from the values read from its files. */
export function classifyDataDirectory(files: DataDirectoryFacts, hasHadData: boolean): DataDirectoryState {
  const { uuid = "", tablespace, transfer, fresh } = files;
  // The directory was initialized for a bootstrap that was interrupted or failed, so no client has written to it.
  const isUnused = fresh && !transfer && !isKnownUuid(uuid) && !hasHadData;
  if ((!tablespace && !transfer) || isUnused) return { is: "none" };
  return {
    is: dataCondition(files),
    // An unfinished state transfer has overwritten the data, so the saved UUID no longer applies.
    uuid: transfer || uuid === "" ? unknownUuid : uuid,
    seqno: Number(files.seqno ?? -1),
    safeToBootstrap: files.safe_to_bootstrap === "1",
  };
}

function dataCondition({ transfer, cut: isUnflushed, uuid = "" }: DataDirectoryFacts): "whole" | "torn" | "partial" {
  if (transfer || isUnflushed) return "partial";
  return isKnownUuid(uuid) ? "whole" : "torn";
}
