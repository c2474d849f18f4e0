import { dataOwnershipScriptPath } from "../../../guest/guard";
import { sh } from "../../../guest/shell";
import {
  dataDirectoryName,
  legacyUpgradeInfoFile,
  recoveredPositionFile,
  upgradeInfoFile,
  accountsNotCreatedFlagFile,
} from "../settings/configuration";
import { isNonZeroUuid, type DataDirectoryState } from "../status";
import { sstCompleteShellTest } from "../join/transfer";
import type { Vendor } from "../vendors/vendor";

/** A shell script that prints the state of the data directory on the volume at `$root`, as `key=value` lines. */
export const inspectDataScript = `
data=$root/${dataDirectoryName}
[ ! -e "$data/ibdata1" ] || echo tablespace=yes
echo "tables=$(cat "$data/${upgradeInfoFile}" 2>/dev/null || cat "$data/${legacyUpgradeInfoFile}" 2>/dev/null || true)"
[ ! -e "$data/${accountsNotCreatedFlagFile}" ] || echo fresh=yes
[ ! -e "$data/sst_in_progress" ] && [ ! -e "$data/.sst" ] || echo transfer=yes
${sstCompleteShellTest} || echo cut=yes
[ ! -s "$data/grastate.dat" ] || sed -n 's/^\\(uuid\\|seqno\\|safe_to_bootstrap\\): */\\1=/p' "$data/grastate.dat"`;

export const wsrepRecoveryUnitName = "datastores-position";
/** A shell condition that is true while wsrep recovery runs. Its oneshot unit is `activating` during that time. */
export const wsrepRecoveryRunningShellTest = `[[ $(systemctl is-active ${wsrepRecoveryUnitName} || true) = activ* ]]`;

/**
 * Returns a script that starts wsrep recovery in a systemd unit. The unit writes the data's state UUID and seqno to
 * `recoveredPositionFile`. If the unit is already running, for example for the recovery agent, it is not started again.
 */
export function startWsrepRecoveryScript({ optionsFile, recover: recoverCommand }: Vendor): string {
  const [unit, resultFile] = [wsrepRecoveryUnitName, recoveredPositionFile];
  const recoverScript = `[ ! -e ${dataOwnershipScriptPath} ] || ${dataOwnershipScriptPath} >&2 || exit; ${recoverCommand} >${resultFile}.log 2>&1; cat ${resultFile}.log >&2; grep 'Recovered position' ${resultFile}.log >${resultFile}.new; mv ${resultFile}.new ${resultFile}`;
  const startCommand = sh`systemd-run --quiet --collect --no-block --unit=${unit} --service-type=oneshot /bin/bash -c ${recoverScript}`;
  return `[ -e ${optionsFile} ] || exit 0; mkdir -p /run/datastores
[ ! -s ${resultFile} ] || exit 0
${wsrepRecoveryRunningShellTest} || ${startCommand} || ${wsrepRecoveryRunningShellTest}`;
}

const unknownUuid = "00000000-0000-0000-0000-000000000000";

/** The `key=value` output of `inspectDataScript`, which describes a data directory. */
export type DataDirectoryFacts = Record<string, string | undefined>;

/** Derives a data directory's state from its files: whether the data is complete, and its state UUID and seqno. */
export function classifyDataDirectory(files: DataDirectoryFacts, hasHadData: boolean): DataDirectoryState {
  const { uuid = "", tablespace, transfer, fresh } = files;
  // The directory was initialized for a bootstrap that was interrupted or failed, so no client has written to it.
  const isUnused = fresh && !transfer && !isNonZeroUuid(uuid) && !hasHadData;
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
  return isNonZeroUuid(uuid) ? "whole" : "torn";
}
