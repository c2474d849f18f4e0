import { join } from "node:path";
import type { Stack } from "../demo/stack";
import { pretended } from "../test/package/pretence";
import type { Engine } from "../tools/engine";
import { measure, median, table, type Measurement } from "./measure";
import { estimateRatio, formatRatio } from "./ratio";
import { variantOrder, createStack, type Variant } from "./stacks";

const members = 5;
/** The numbers of clusters, each with the number of pairs of previews to run. */
const sizes = [
  [1, 15],
  [10, 5],
  [50, 5],
] as const;

/**
 * Measures previews without changes. One machine cannot run 250 servers, so one cluster is created in a simulated
 * cloud and its state is copied. The previews are real and query the real cloud.
 */
export async function previews(engine: Engine, folder: string): Promise<string> {
  const rows: (string | number)[][] = [];
  const results: string[] = [];
  const stacks = {} as Record<Variant, Stack>;
  const states = {} as Record<Variant, string>;
  for (const kind of variantOrder(0)) {
    stacks[kind] = await createStack(kind, engine, join(folder, "previews"), { clusters: 1, members });
    states[kind] = await createSimulatedState(stacks[kind]);
  }
  for (const [clusters, runs] of sizes) {
    for (const kind of variantOrder(0)) await importCopies(stacks[kind], states[kind], clusters);
    const pairs: Record<Variant, Measurement>[] = [];
    for (let run = 0; run <= runs; run++) {
      const pair = {} as Record<Variant, Measurement>;
      for (const kind of variantOrder(run)) pair[kind] = await preview(stacks[kind]);
      // The first pair is a warm-up.
      if (run > 0) pairs.push(pair);
    }
    const took = (kind: Variant) => median(pairs.map((pair) => pair[kind].seconds));
    // The machine's speed drifts, so only the two previews of one pair are compared.
    const ratio = estimateRatio(pairs.map(({ plain, ours }) => ours.seconds / plain.seconds));
    const most = (kind: Variant) => Math.max(...pairs.map((pair) => pair[kind].mebibytes)).toFixed(0);
    console.error(
      `${clusters} clusters: plain ${took("plain").toFixed(1)} s, ours ${took("ours").toFixed(1)} s, ratio ${ratio.mean.toFixed(2)}`,
    );
    results.push(formatRatio(`The ratio for ${clusters} × ${members}`, ratio, 1.2));
    rows.push([`${clusters} × ${members}`, took("plain"), took("ours"), most("plain"), most("ours")]);
  }
  return `### Preview without changes

${table(["clusters × members", "plain resources, seconds", "this package, seconds", "plain, peak MiB", "this package, peak MiB"], rows)}

${results.join("\n")}`;
}

const preview = ({ pulumi }: Stack): Promise<Measurement> => measure(pulumi(["preview", "--expect-no-changes"]));

/** Runs `pulumi up` against the simulated cloud and returns the exported state. */
async function createSimulatedState(stack: Stack): Promise<string> {
  await pretended(
    stack,
    Array.from({ length: members }, (_, index) => `shop1-${index + 1}`),
    "up",
    "--yes",
    "--skip-preview",
  );
  // The journal holds the members' names and ids in a secret, and each copy must change those too.
  return (await stack.pulumi(["stack", "export", "--show-secrets"])).stdout;
}

/** Copies part of the first cluster's state for another cluster, with new names and ids. */
const copyOf = (text: string, number: number, ids: string[]): string =>
  ids.reduce(
    (copy, id) => copy.replaceAll(id, `${String(number).padStart(8, "0")}${id.slice(8)}`),
    text.replaceAll("shop1", `shop${number}`),
  );

/** Imports the given number of copies of the cluster into a stack. */
async function importCopies({ pulumi }: Stack, state: string, clusters: number): Promise<void> {
  const stored = JSON.parse(state) as { deployment: { resources: Resource[] } };
  const ids = stored.deployment.resources.flatMap(({ type, id }) =>
    type.startsWith("openstack:") && id && /^[0-9a-f-]{36}$/.test(id) ? [id] : [],
  );
  const numbers = Array.from({ length: clusters }, (_, index) => index + 1);
  stored.deployment.resources = stored.deployment.resources.flatMap((resource) => {
    if (resource.type.startsWith("pulumi:providers:")) return [resource];
    if (resource.type === "pulumi:pulumi:Stack")
      return [{ ...resource, outputs: { addresses: numbers.flatMap(() => resource.outputs!.addresses) } }];
    return numbers.map((number) => JSON.parse(copyOf(JSON.stringify(resource), number, ids)) as Resource);
  });
  await pulumi(["stack", "import"], { stdin: "pipe", input: JSON.stringify(stored) });
  await pulumi(["config", "set", "clusters", `${clusters}`]);
}

interface Resource {
  type: string;
  id?: string;
  outputs?: { addresses?: unknown };
}
