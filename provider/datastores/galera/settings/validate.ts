import { mysqldDryRunScript, addInstalledPluginsToOptions, parseSettings } from "./settings";
import { isComponentOption } from "./spelling";
import { querySqlAsRoot, quoteSqlString } from "../sql";
import type { GaleraGuest } from "../guest";

/**
 * Asks the installed server whether it would start with these options. Returns an error message if it would not, and
 * logs its warnings.
 *
 * A built-in list of valid options would not be enough, because the image's own option files may load plugins that add
 * more options.
 */
export async function validateOptionsOnServer(guest: GaleraGuest, text: string): Promise<string | undefined> {
  const validate = async (options: string) =>
    parseValidationOutput(
      await guest.probe(
        `${mysqldDryRunScript(guest)} ${guest.vendor.validate} 2>&1 >/dev/null || echo "exit status $?"`,
        options,
      ),
    );
  const withoutPlugins = await validate(text);
  const { errors, warnings } = withoutPlugins.errors.some((line) => line.startsWith("unknown "))
    ? await validate(await addInstalledPluginsToOptions(guest, text))
    : withoutPlugins;
  for (const warning of warnings) guest.log(`configuration: ${guest.vendor.title} warns: ${warning}`);
  return errors.length > 0
    ? `${guest.vendor.title} on ${guest.name} would not start with this configuration: ${errors.join("; ")}. Fix it in \`configuration\``
    : undefined;
}

/** Logs each component option that a running server does not know. The server would ignore it without an error. */
export async function warnOfMissingComponents(guest: GaleraGuest, options: string): Promise<void> {
  const names = [...parseSettings(options).keys()].filter(isComponentOption);
  if (names.length === 0) return;
  const listed = names.map(quoteSqlString).join(", ");
  const known = (await querySqlAsRoot(guest, `SHOW GLOBAL VARIABLES WHERE Variable_name IN (${listed})`)).split(/\s/);
  for (const name of names.filter((each) => !known.includes(each)))
    guest.log(`configuration: ${name} has no effect until its component is installed with INSTALL COMPONENT`);
}

const invalidBooleanWarning = /was not recognized\. Set to OFF\.$/;
/**
 * Warnings that are not caused by the user's settings, and are therefore not logged. A warning about open files is
 * relevant only if the server has lowered `max_connections`. A server that only validates options loads no component.
 */
const irrelevantWarnings =
  /^Could not increase number of max_open_files|^Changed limits: max_open_files: \d+ +(max_connections: (\d+) \(was \2\)|\(requested)|^unknown variable 'loose_\w+\.|mysql\.plugin table|'(binlog_format|wsrep_slave_threads)' is deprecated/;

/**
 * Parses the server's output about its options, which has lines such as
 * `2026-11-24 0:59:13 0 [ERROR] /usr/sbin/mariadbd: unknown variable 'foo_bar=1'`.
 * Some failures are printed without a severity label.
 */
export function parseValidationOutput(output: string): { errors: string[]; warnings: string[] } {
  const lines = [
    ...new Set(
      output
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
  const linesWithLabel = (label: string) =>
    lines.filter((line) => line.startsWith(label)).map((line) => line.slice(label.length).trim());
  const errors = [
    ...linesWithLabel("[ERROR]").filter((line) => line !== "Aborting"),
    // MySQL only warns about an invalid boolean such as `yes`, and would start with the option off.
    ...linesWithLabel("[Warning]")
      .filter((line) => invalidBooleanWarning.test(line))
      .map((line) => line.replace(invalidBooleanWarning, "is neither ON nor OFF")),
  ];
  const failed = lines.at(-1)?.startsWith("exit status");
  return {
    errors: errors.length > 0 || !failed ? errors : lines.filter((line) => !line.startsWith("[")),
    warnings: linesWithLabel("[Warning]").filter(
      (line) => !invalidBooleanWarning.test(line) && !irrelevantWarnings.test(line),
    ),
  };
}
