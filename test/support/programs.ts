import { symlinkSync } from "node:fs";
import { join } from "node:path";
import execa from "execa";

/** Runs `act` as on a machine that has only the named programs, and an empty cache. `folder` has both. */
export async function withPrograms(names: string[], folder: string, act: () => Promise<void>): Promise<void> {
  const { PATH, DATASTORES_CACHE } = process.env;
  for (const name of names) symlinkSync((await execa("sh", ["-c", `command -v ${name}`])).stdout, join(folder, name));
  Object.assign(process.env, { PATH: folder, DATASTORES_CACHE: join(folder, "cache") });
  try {
    await act();
  } finally {
    // Another object in its place would not be the environment of this process any more.
    process.env.PATH = PATH;
    if (DATASTORES_CACHE === undefined) delete process.env.DATASTORES_CACHE;
    else process.env.DATASTORES_CACHE = DATASTORES_CACHE;
  }
}

/** Skips the tests, and reports that, if the machine lacks the programs that they need. */
export function makersOnly(context: Mocha.Context, what: string, programs: string[]): void {
  const missing = programs.filter((name) => execa.sync("sh", ["-c", `command -v ${name}`], { reject: false }).failed);
  if (missing.length === 0) return;
  console.log(`    skipped: ${what} are made with ${missing.join(" and ")}`);
  context.skip();
}
