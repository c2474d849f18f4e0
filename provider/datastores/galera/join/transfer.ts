import { transferred } from "../../../guest/guard";
import type { Guest } from "../../../guest/guest";
import { sh } from "../../../guest/shell";
import { dataPath as data, transferFile } from "../settings/configuration";
import { vendorOf } from "../vendors/vendor";

/** A shell condition at a volume's root, `$root`: the last state transfer is whole on the disk. */
export const isTransferred = transferred(`$root/${transferFile}`, "$root");

/** As many as the kernel lets a process open, unless it was told otherwise (fs.nr_open). */
export const mostFiles = 1_048_576;

/**
 * Lets a server that runs, and what it starts, open as many files as its unit lets it from its next start on: what
 * copies its data holds one open for each table and partition, and units of earlier releases let it have 32,768.
 */
export const openMoreFiles = (guest: Guest): Promise<string> =>
  guest.run(
    sh`pid=$(systemctl show -P MainPID ${vendorOf(guest).unit}); [ "$pid" = 0 ] || prlimit --pid "$pid" --nofile=${mostFiles}:${mostFiles} 2>/dev/null || true`,
  );

/**
 * Tells what a donor has said in these last minutes of data that it could not give: the member that was to get them knows
 * only that they did not come.
 */
export async function whyNotGiven(guest: Guest, minutes: number): Promise<string> {
  const said =
    await guest.probe(sh`{ find ${data}/${vendorOf(guest).donorLog} -mmin -${minutes} -exec grep -hE ${"ERROR|FATAL"} {} + 2>/dev/null || true; } | sed -E ${"s/^(\\[[0-9]+\\] )?//; s/^(FATAL ERROR: )?[0-9-]+ +[0-9:]+ +([0-9]+ \\[ERROR\\] )?/\\1/"} | awk ${"!seen[$0]++"} | sed -n 1,3p
journalctl -q -o cat -u ${vendorOf(guest).unit} --since=-${minutes}min 2>/dev/null | grep -E ${"WSREP_SST: \\[ERROR\\]|\\[ERROR\\].*\\[WSREP-SST\\] [^*]"} | head -n 1 || true`);
  const lines = said.split("\n").filter(Boolean);
  if (lines.length === 0) return "";
  const more = said.includes("Too many open files")
    ? `. Way forward: change \`restartTrigger\` and run \`pulumi up\`: started anew, a member may open ${mostFiles} files`
    : "";
  return `. ${guest.name}, which was to give the data, says: ${lines.join(" | ")}${more}`;
}
