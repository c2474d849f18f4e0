import { join } from "node:path";
import execa from "execa";
import type { Stack } from "../demo/stack";
import { s3Stores } from "../test/harness/backups";
import type { Engine } from "../tools/engine";
import { measureTime, median, table } from "./measure";
import { estimateRatio, formatRatio } from "./ratio";
import { createStack, destroyResources } from "./stacks";

const [creationPairs, previewPairs] = [8, 30];

type Variant = "bare" | "full";
type Seconds = Record<Variant, number[]>;

/** Compares a bare cluster with one that has users, an endpoint, metrics and backups. */
export async function features(engine: Engine, folder: string): Promise<string> {
  const [store] = await s3Stores();
  const create = (name: Variant) => createStack("ours", engine, join(folder, name), { clusters: 1, members: 3, name });
  const stacks = { bare: await create("bare"), full: await create("full") };
  await stacks.full.pulumi(["config", "set", "--secret", "backupStore"], {
    stdin: "pipe",
    input: JSON.stringify(store),
  });

  // The warm-up's clusters run together, so that the members take the same share of the cores from both previews.
  for (const stack of Object.values(stacks)) await timeCreation(stack);
  await stopTimers(stacks.full);
  const previews = await timePairs(previewPairs, (variant) => timePreview(stacks[variant]));
  for (const stack of Object.values(stacks)) await destroyResources(stack);

  const creations = await timePairs(creationPairs, async (variant) => {
    const seconds = await timeCreation(stacks[variant]);
    await destroyResources(stacks[variant]);
    return seconds;
  });
  return formatReport(creations, previews);
}

/** Alternates the order of the variants, because the machine's speed drifts. */
async function timePairs(count: number, time: (variant: Variant) => Promise<number>): Promise<Seconds> {
  const seconds: Seconds = { bare: [], full: [] };
  for (let pair = 0; pair < count; pair++)
    for (const variant of pair % 2 === 0 ? (["bare", "full"] as const) : (["full", "bare"] as const)) {
      seconds[variant].push(await time(variant));
      console.error(`pair ${pair + 1}, ${variant}: ${seconds[variant][pair]!.toFixed(1)} s`);
    }
  return seconds;
}

async function timeCreation({ pulumi }: Stack): Promise<number> {
  const { seconds, lines } = await measureTime(pulumi(["up", "--yes", "--skip-preview"]));
  // Pulumi repeats the log at the end of its output.
  for (const { at, line } of lines) {
    if (line.startsWith("Diagnostics:")) break;
    const [milestone] =
      /(Journal|Port|Volume|Instance|VolumeAttach) \S+ created .*|plan:|step \d+\/\d+ .*: done in .*/.exec(line) ?? [];
    if (milestone) console.error(`${at.toFixed(1)} s: ${milestone}`);
  }
  return seconds;
}

const timePreview = async ({ pulumi }: Stack): Promise<number> =>
  (await measureTime(pulumi(["preview", "--expect-no-changes"]))).seconds;

/**
 * Stops the members' backups and measurements. They run every minute on the cores that the previews need, which real
 * servers would not share. A preview without changes does not contact the members.
 */
async function stopTimers({ program, env }: Stack): Promise<void> {
  const script = "sudo systemctl stop 'datastores-*.timer' datastores-backup.service datastores-ship-logs.service";
  const options = { cwd: program, env, extendEnv: false };
  for (const member of ["shop1-1", "shop1-2", "shop1-3"])
    await execa("node", [join(__dirname, "../dist/cli/main.js"), "ssh", member, "--", script], options);
}

function formatReport(creations: Seconds, previews: Seconds): string {
  const ratioOf = ({ bare, full }: Seconds) => estimateRatio(full.map((seconds, pair) => seconds / bare[pair]!));
  const rows = (["bare", "full"] as const).map((variant) => [
    variant,
    median(creations[variant]),
    creations[variant].map((seconds) => seconds.toFixed(1)).join(", "),
    median(previews[variant]),
  ]);
  return `### The cost of the optional features

${table(["cluster", "median creation, seconds", "each creation, seconds", "median preview, seconds"], rows)}

${formatRatio("Creation", ratioOf(creations), 1.25)}
${formatRatio("Preview", ratioOf(previews), 1.1)}`;
}
