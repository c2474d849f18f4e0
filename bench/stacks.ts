import { readFileSync } from "node:fs";
import { join } from "node:path";
import execa from "execa";
import { stack, type Stack } from "../demo/stack";
import { exec } from "../devcloud";
import type { Engine } from "../tools/engine";
import { startInterruptible } from "./interruption";

/** The variant under test: plain OpenStack resources as the baseline, or this package. */
export type Variant = "plain" | "ours";

/** Returns the order of the variants in a round. It alternates, because the machine's speed drifts. */
export const variantOrder = (round: number): Variant[] => (round % 2 === 0 ? ["plain", "ours"] : ["ours", "plain"]);

/** Creates a stack of one variant in its own folder below `folder`. Stacks that exist together need different names. */
export async function createStack(
  kind: Variant,
  engine: Engine,
  folder: string,
  { clusters, members, name = "bench" }: { clusters: number; members: number; name?: string },
): Promise<Stack> {
  const found = await stack(engine, join(__dirname, kind), join(folder, kind), name);
  const made: Stack = { ...found, pulumi: (args, options) => startInterruptible(() => found.pulumi(args, options)) };
  const { stdout: publicKey } = await execa("ssh-keygen", ["-y", "-f", made.keyFile]);
  const text = (values: Record<string, string | number>) =>
    Object.entries(values).flatMap(([key, value]) => ["--plaintext", `${key}=${value}`]);
  await made.pulumi(["config", "set-all", ...text({ clusters, members, ...(kind === "plain" ? { publicKey } : {}) })]);
  if (kind === "ours")
    await made.pulumi(["config", "set", "--secret", "privateKey"], {
      stdin: "pipe",
      input: readFileSync(made.keyFile, "utf8"),
    });
  return made;
}

/**
 * Destroys a stack's resources, and makes the gateway forget their MAC addresses. Otherwise the first login to a later
 * server would take 10 s longer if Neutron happens to give it one of their IP addresses.
 */
export async function destroyResources({ pulumi }: Stack, ...flags: string[]): Promise<void> {
  await pulumi(["destroy", "--yes", "--skip-preview", ...flags]);
  await exec(["ip", "neighbour", "flush", "dev", "private"]);
}

/** Counts a stack's OpenStack resources by type. */
export async function countResources({ pulumi }: Stack): Promise<Record<string, number>> {
  const { deployment } = JSON.parse((await pulumi(["stack", "export"])).stdout) as {
    deployment: { resources: { type: string }[] };
  };
  const types = deployment.resources
    .map(({ type }) => type)
    .filter((type) => type.startsWith("openstack:"))
    .sort();
  return Object.fromEntries([...new Set(types)].map((type) => [type, types.filter((each) => each === type).length]));
}
