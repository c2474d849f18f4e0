import { Refused } from "../../errors";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { settingsArgumentFor } from "./options";
import { memberHasDataVolume, roleOf } from "./roles";
import { serverBinaryOf } from "./vendor";

/** The exit codes of a server that rejects its options: while it applies them, and while it parses them. */
const rejectionCodes = ["1", "2"];
/** The exit code of a program that the kernel has ended for an instruction that the processor lacks. */
const illegalInstructionCode = "132";

/**
 * Throws if mongod or mongos rejects this config file text. The server checks most values only when it starts, so this
 * function starts it for a moment. It gets a socket and a data directory below a path that does not exist, and exits
 * when it tries to use them.
 */
export async function refuseInvalidOptions(guest: Guest, user: string, text: string): Promise<void> {
  const program = serverBinaryOf(guest.name);
  const storage = memberHasDataVolume(guest.name) ? ["--dbpath", "/dev/null/data"] : [];
  const output = await guest.probe(
    sh`file=$(mktemp); trap 'rm -f "$file"' EXIT; cat >"$file"; chown ${user} "$file"; cd /; ulimit -c 0; code=0
said=$(timeout -s KILL 30 setpriv --reuid ${user} --regid ${user} --clear-groups ${program} --config "$file" --bind_ip /dev/null/check.sock ${storage} 2>&1) || code=$?
echo "$code"; grep -vE '"s":"[IWD]' <<<"$said" | head -n 1 || true`,
    text,
  );
  const [code = "", line = ""] = output.split("\n");
  if (code === illegalInstructionCode)
    throw new Refused(
      "cannot run MongoDB on this processor",
      `${program} on ${guest.name} was ended for an illegal instruction`,
      "choose a `flavor` whose processor has AVX, or ARMv8.2 on arm64",
    );
  if (!rejectionCodes.includes(code)) return;
  throw new Refused(
    "cannot apply settings that the server rejects",
    `${program} on ${guest.name} reports: ${/"error":"(.*)"\}/.exec(line)?.[1] ?? line}`,
    `correct \`${settingsArgumentFor(roleOf(guest.name))}\``,
  );
}
