import { take } from "../../../guest/guard";
import { sh } from "../../../guest/shell";
import { dataDirectory, formerTablesFile, positionFile, tablesFile, unsecured } from "../settings/configuration";
import { isKnown, type Data } from "../status";
import { isTransferred } from "../join/transfer";
import type { Vendor } from "../vendors/vendor";

/** A shell script that prints the state of the data below `$root`, read from Galera's and InnoDB's files. */
export const lookAtData = `
data=$root/${dataDirectory}
[ ! -e "$data/ibdata1" ] || echo tablespace=yes
echo "tables=$(cat "$data/${tablesFile}" 2>/dev/null || cat "$data/${formerTablesFile}" 2>/dev/null || true)"
[ ! -e "$data/${unsecured}" ] || echo fresh=yes
[ ! -e "$data/sst_in_progress" ] && [ ! -e "$data/.sst" ] || echo transfer=yes
${isTransferred} || echo cut=yes
[ ! -s "$data/grastate.dat" ] || sed -n 's/^\\(uuid\\|seqno\\|safe_to_bootstrap\\): */\\1=/p' "$data/grastate.dat"`;

export const positionUnit = "datastores-position";
/** A shell condition that is true while the position is being recovered. The oneshot unit is `activating` then. */
export const isReplaying = `[[ $(systemctl is-active ${positionUnit} || true) = activ* ]]`;

/**
 * Returns a script that starts a unit in which the database recovers its position and writes it to the position file.
 * If a run and the recovery agent both request this, they share one unit.
 */
export function askPosition({ optionsFile, recover: tell }: Vendor): string {
  const [unit, answer] = [positionUnit, positionFile];
  const recover = `[ ! -e ${take} ] || ${take} >&2 || exit; ${tell} >${answer}.log 2>&1; cat ${answer}.log >&2; grep 'Recovered position' ${answer}.log >${answer}.new; mv ${answer}.new ${answer}`;
  const start = sh`systemd-run --quiet --collect --no-block --unit=${unit} --service-type=oneshot /bin/bash -c ${recover}`;
  return `[ -e ${optionsFile} ] || exit 0; mkdir -p /run/datastores
[ ! -s ${answer} ] || exit 0
${isReplaying} || ${start} || ${isReplaying}`;
}

const unknown = "00000000-0000-0000-0000-000000000000";

/** The values read from a data directory's files, by name. */
export type Files = Record<string, string | undefined>;

/** Classifies a data directory as empty, whole, torn or partial from the values read from its files. */
export function dataOf(files: Files, hasHadData: boolean): Data {
  const { uuid = "", tablespace, transfer, fresh } = files;
  // The directory was initialized for a bootstrap that was interrupted or failed, so no client has written to it.
  const isUnused = fresh && !transfer && !isKnown(uuid) && !hasHadData;
  if ((!tablespace && !transfer) || isUnused) return { is: "none" };
  return {
    is: conditionOf(files),
    // An unfinished state transfer has overwritten the data, so the saved UUID no longer applies.
    uuid: transfer || uuid === "" ? unknown : uuid,
    seqno: Number(files.seqno ?? -1),
    safeToBootstrap: files.safe_to_bootstrap === "1",
  };
}

function conditionOf({ transfer, cut, uuid = "" }: Files): "whole" | "torn" | "partial" {
  if (transfer || cut) return "partial";
  return isKnown(uuid) ? "whole" : "torn";
}
