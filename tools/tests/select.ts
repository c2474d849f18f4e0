import { basename, relative, resolve } from "node:path";
import { mocha, root, type Job } from "./job";
import { filesOf, tiers, type Tier } from "./tiers";

export class UsageError extends Error {}

/** The tiers of each command, in the order in which their jobs start. Guests come first, because they take longest. */
export const commands: Record<string, string[]> = {
  unit: ["unit", "scripts"],
  test: ["smoke", "steps", "check", "unit", "scripts", "engine", "servers"],
  e2e: ["e2e"],
  full: ["unit", "scripts", "engine", "servers", "full"],
};

export interface Selection {
  tier: Tier;
  jobs: Job[];
  /** Whether the jobs cover the whole tier. */
  isWhole: boolean;
}

/** Returns the jobs of a command. `names` are tiers or test files to run instead, or datastores for `e2e`. */
export function select(command: string, names: string[]): Selection[] {
  const wanted = names.length === 0 ? commands[command]! : names.map((name) => resolveName(command, name));
  const selected = new Set(wanted.map(tierOf));
  return [...selected].map((tier) => {
    const isWhole = wanted.includes(tier.name);
    return {
      tier,
      isWhole,
      jobs: jobsOf(tier, isWhole ? filesOf(tier) : wanted.filter((name) => tierOf(name) === tier)),
    };
  });
}

function resolveName(command: string, name: string): string {
  if (command !== "e2e") return relative(root, resolve(root, name));
  const datastores = filesOf(tierOf("e2e")).map((file) => basename(file, ".test.ts"));
  if (!datastores.includes(name))
    throw new UsageError(`unknown datastore ${name}: use one of ${datastores.join(", ")}`);
  return `test/e2e/${name}.test.ts`;
}

function tierOf(name: string): Tier {
  const found = tiers.find((tier) => tier.name === name) ?? tiers.find((tier) => filesOf(tier).includes(name));
  if (found) return found;
  const names = tiers.map((tier) => tier.name).join(", ");
  throw new UsageError(`${name} is neither a test file nor a tier (${names}). For Mocha's options, run \`npx mocha\``);
}

function jobsOf(tier: Tier, files: string[]): Job[] {
  const { load, exclusive, minutes, processes = files.length, mochaOptions = [], script } = tier;
  const common = { tier: tier.name, load, exclusive, minutes };
  if (script) return [{ ...common, name: script, program: "npm", args: ["run", "--silent", script] }];
  const batches = Array.from({ length: Math.min(processes, files.length) }, (_, batch) =>
    files.filter((_, index) => index % processes === batch),
  );
  return batches.map((batch, index) => ({
    ...common,
    name: batch.length === 1 ? batch[0]! : `${tier.name} ${index + 1} of ${batches.length}`,
    args: [mocha, "--forbid-only", ...mochaOptions, ...batch],
  }));
}
