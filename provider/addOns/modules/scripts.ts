import { writeFiles } from "../../guest/files";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { isUnitDown, readUnitState } from "../../guest/unit";
import type { Member } from "../../planning/spec";
import { waitUntil } from "../../waiting";

const unit = "datastores-module.service";
const scriptFile = "/var/cache/datastores/module-script";
const timeoutSeconds = 1800;

/** Waits for a script, which may be that of an interrupted run. */
export const waitForScript = (guest: Guest): Promise<void> =>
  waitUntil("a module's script", { seconds: timeoutSeconds + 120, log: guest.log }, async () =>
    isUnitDown(await readUnitState(guest, unit)) ? true : "it is running",
  );

/**
 * Runs a script as root, in a unit that outlives the connection. Its output goes to a file that only root can read,
 * because it may contain secrets.
 */
export async function runModuleScript(guest: Guest, member: Member, module: string, script: string): Promise<void> {
  const log = `/var/log/datastores-module-${module}.log`;
  const text = script.startsWith("#!") ? script : `#!/bin/bash\nset -euo pipefail\n${script}\n`;
  await writeFiles(guest, { [scriptFile]: { text, mode: "700" }, [log]: { text: "", mode: "600" } });
  const settings = [
    ...[`StandardOutput=append:${log}`, `TimeoutStartSec=${timeoutSeconds}`, "User=root", "Type=oneshot"],
    `Environment=MEMBER_NAME=${member.name} MEMBER_ADDRESS=${member.address} DEBIAN_FRONTEND=noninteractive`,
    `ExecStopPost=/bin/rm -f ${scriptFile}`,
  ];
  await guest.run(sh`systemctl reset-failed ${unit} 2>/dev/null || true
systemd-run --quiet --no-block --unit=${unit} ${settings.flatMap((setting) => ["-p", setting])} ${scriptFile}`);
  await waitForScript(guest);
  if ((await readUnitState(guest, unit)) !== "failed") return;
  await guest.run(sh`systemctl reset-failed ${unit}`);
  throw new Error(
    `a script of the module ${module} failed, or took more than ${timeoutSeconds / 60} minutes. Its output is in ${log} on ${member.name}. Fix the cause, then run \`pulumi up\` again`,
  );
}
