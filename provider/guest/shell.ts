/** A single quote inside a single-quoted shell word: close the quotes, add an escaped quote, and reopen them. */
const escapedQuote = "'\\''";

/** Quotes a value as one shell word, unless it contains no special characters. */
const quote = (value: string) => (/^[\w./:@%=,+-]+$/.test(value) ? value : `'${value.replaceAll("'", escapedQuote)}'`);

/**
 * Template tag that builds a shell command. Each interpolated value is quoted as one word, and an array becomes one
 * word per element.
 */
export function sh(text: TemplateStringsArray, ...values: (string | number | string[])[]): string {
  // In a tagged template, a part with an invalid escape, such as a backslash before a digit, is `undefined`. That word
  // would otherwise end up in the command.
  if ((text as readonly (string | undefined)[]).includes(undefined))
    throw new Error(`cannot build a command with an invalid escape. Double the backslash in: ${text.raw.join("…")}`);
  return String.raw(
    { raw: text },
    ...values.map((value) =>
      [value]
        .flat()
        .map((word) => quote(String(word)))
        .join(" "),
    ),
  );
}

/** Parses the `key=value` lines of a command's output. */
export const parseKeyValues = (output: string): Record<string, string | undefined> =>
  Object.fromEntries(
    output
      .split("\n")
      .filter((line) => line.includes("="))
      .map((line) => line.trim().split(/=(.*)/s).slice(0, 2)),
  );

/**
 * Returns a shell command that enables a unit at boot. It skips a unit that is already enabled, because `systemctl
 * enable` reloads all units, which takes a second or more on a small server.
 */
export const enableUnitScript = (unit: string): string =>
  sh`systemctl is-enabled --quiet ${unit} || systemctl enable --quiet ${unit}`;
