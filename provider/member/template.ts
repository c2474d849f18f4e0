import ejs from "ejs";
import { readFileSync } from "node:fs";
import { join } from "node:path";

/** A function that escapes a value for one file format. */
export type ValueEscaper = (value: unknown) => string;

/** Quotes a value for a MariaDB option file, so that `#`, `;` and spaces stay part of the value. */
export const escapeMariadbValue: ValueEscaper = (value) =>
  `"${String(value).replace(/[\\"]/g, "\\$&").replace(/\n/g, "\\n")}"`;

/** Quotes a value for a Redis configuration file, in the same way as `CONFIG REWRITE`. */
export function escapeRedisValue(value: unknown): string {
  const escaped = String(value).replace(/[^ !#-[\]-\uffff]/g, (character) => {
    if (character === "\\" || character === '"') return `\\${character}`;
    const code = character.charCodeAt(0).toString(16).padStart(2, "0");
    return `\\x${code}`;
  });
  return `"${escaped}"`;
}

/**
 * Validates a value for a systemd unit file or hosts file, and returns it unescaped. Throws if the value contains a
 * character that could be read as syntax.
 */
export const requireSafeConfigValue: ValueEscaper = (value) => {
  const text = String(value);
  if (!/^[\w./:@%=,+-]+$/.test(text))
    throw new Error(
      `cannot write ${JSON.stringify(text)} to a configuration file: it must consist of letters, digits and _./:@%=,+-`,
    );
  return text;
};

/** Compiled templates by path. They are cached because some are rendered every time a member is observed. */
const compiledTemplates = new Map<string, ejs.TemplateFunction>();

/**
 * Renders a template from the `templates` subdirectory of `folder`. Every value goes through `escape`, in place of the
 * HTML escaping that EJS applies by default.
 */
export function renderTemplate(folder: string, file: string, escape: ValueEscaper, data: object): string {
  const path = join(folder, "templates", `${file}.ejs`);
  const template = compiledTemplates.get(path) ?? ejs.compile(readFileSync(path, "utf8"), { escape });
  compiledTemplates.set(path, template);
  return template(data);
}
