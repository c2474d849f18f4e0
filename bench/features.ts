import { join } from "node:path";
import type { Stack } from "../demo/stack";
import { s3Stores } from "../test/harness/backups";
import type { Engine } from "../tools/engine";
import { measure, median, table } from "./measure";
import { estimateRatio, formatRatio } from "./ratio";
import { createStack } from "./stacks";

const [rounds, previewsPerRound] = [3, 3];

type Variant = "bare" | "full";

/** The seconds that one cluster took. */
interface Sample {
  create: number;
  preview: number;
}

/** Compares a bare cluster with one that has users, an endpoint, metrics and backups. */
export async function features(engine: Engine, folder: string): Promise<string> {
  const samples: Record<Variant, Sample[]> = { bare: [], full: [] };
  const [store] = await s3Stores();
  for (let round = 0; round < rounds; round++)
    for (const variant of round % 2 === 0 ? (["bare", "full"] as const) : (["full", "bare"] as const)) {
      const stack = await createStack("ours", engine, join(folder, "features"), { clusters: 1, members: 3 });
      if (variant === "full")
        await stack.pulumi(["config", "set", "--secret", "backupStore"], {
          stdin: "pipe",
          input: JSON.stringify(store),
        });
      samples[variant].push(await measureOnce(stack, `round ${round + 1}, ${variant}`));
      await stack.pulumi(["destroy", "--yes", "--skip-preview", "--remove"]);
    }
  return formatReport(samples);
}

async function measureOnce({ pulumi }: Stack, label: string): Promise<Sample> {
  const { seconds: create, lines } = await measure(pulumi(["up", "--yes", "--skip-preview"]));
  const steps = new Set(lines.flatMap(({ line }) => /step \d+\/\d+ .*: done in .*/.exec(line) ?? []));
  const previews: number[] = [];
  for (let run = 0; run < previewsPerRound; run++)
    previews.push((await measure(pulumi(["preview", "--expect-no-changes"]))).seconds);
  const preview = median(previews);
  console.error([...steps, `${label}: ${create.toFixed(1)} s, preview ${preview.toFixed(1)} s`].join("\n"));
  return { create, preview };
}

function formatReport({ bare, full }: Record<Variant, Sample[]>): string {
  const ratioOf = (key: keyof Sample) => estimateRatio(full.map((sample, round) => sample[key] / bare[round]![key]));
  const list = (samples: Sample[], key: keyof Sample) => samples.map((sample) => sample[key].toFixed(1)).join(", ");
  const rows = Object.entries({ bare, full }).map(([name, all]) => [name, list(all, "create"), list(all, "preview")]);
  return `### The cost of the optional features

${table(["cluster", "creation, seconds", "preview without changes, seconds"], rows)}

${formatRatio("Creation", ratioOf("create"), 1.25)}
${formatRatio("Preview", ratioOf("preview"), 1.1)}`;
}
