import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";

export const page = readFileSync(join(dirname(dirname(__dirname)), "docs/clients.md"), "utf8");

/** Returns the example in docs/clients.md for a datastore and a language. */
export function codeOf(datastore: string, language: string): string {
  const section = page.split(/^## /m).find((each) => each.startsWith(`${datastore}\n`))!;
  return new RegExp(`^\`\`\`${language}\n([^]*?)^\`\`\``, "m").exec(section)![1]!;
}
