import type { Guest } from "../../../guest/guest";
import { serverWith, withPlugins } from "./settings";
import { vendorOf } from "../vendors/vendor";

/**
 * Asks the server that is installed whether it would start with these options: it alone knows all of its names and
 * values. It reads the image's own files too, which may load plugins. Answers what it refuses, and says what it would take
 * otherwise than it was given.
 */
export async function judgeOptions(guest: Guest, text: string): Promise<string | undefined> {
  const judgementOf = async (options: string) =>
    readJudgement(
      await guest.probe(
        `${serverWith(guest)} ${vendorOf(guest).validate} 2>&1 >/dev/null || echo "exit status $?"`,
        options,
      ),
    );
  const alone = await judgementOf(text);
  const { errors, warnings } = alone.errors.some((line) => line.startsWith("unknown "))
    ? await judgementOf(await withPlugins(guest, text))
    : alone;
  for (const warning of warnings) guest.log(`configuration: ${vendorOf(guest).title} says: ${warning}`);
  return errors.length > 0
    ? `${vendorOf(guest).title} on ${guest.name} would not start with this configuration: ${errors.join("; ")}. Mend it in \`configuration\``
    : undefined;
}

const misread = /was not recognized\. Set to OFF\.$/;
/** Warnings of the limits of the shell that asks, of tables that are not looked at, and of what packages set. */
const notTheUsers = /max_open_files|mysql\.plugin table|'(binlog_format|wsrep_slave_threads)' is deprecated/;

/**
 * Reads what a server says of its options, in lines such as `2026-11-24 0:59:13 0 [ERROR] /usr/sbin/mariadbd: unknown variable 'foo_bar=1'`; the reason of some
 * failures has no label.
 */
export function readJudgement(answer: string): { errors: string[]; warnings: string[] } {
  const lines = [
    ...new Set(
      answer
        .split("\n")
        .map((line) =>
          line
            .replace(/^\d{4}-\d\d-\d\d[T\s]+\S+ \d+ /, "")
            .replace(/^(\[\w+\]) \[MY-\d+\] \[\w+\]/, "$1")
            .replace(/\S*(mariadbd|mysqld): /, "")
            .trim(),
        )
        .filter(Boolean),
    ),
  ];
  const labelled = (label: string) =>
    lines.filter((line) => line.startsWith(label)).map((line) => line.slice(label.length).trim());
  const errors = [
    ...labelled("[ERROR]").filter((line) => line !== "Aborting"),
    // MySQL would start, and take `yes` for off.
    ...labelled("[Warning]")
      .filter((line) => misread.test(line))
      .map((line) => line.replace(misread, "is neither ON nor OFF")),
  ];
  const failed = lines.at(-1)?.startsWith("exit status");
  return {
    errors: errors.length > 0 || !failed ? errors : lines.filter((line) => !line.startsWith("[")),
    warnings: labelled("[Warning]").filter((line) => !misread.test(line) && !notTheUsers.test(line)),
  };
}
