import { deepEqual } from "node:assert/strict";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import execa from "execa";
import { connectToGuest, type Connection } from "../provider/guest/ssh";
import { renderOptionsFile } from "../provider/datastores/galera/settings/configuration";
import type { Stack } from "../demo/stack";
import type { Engine } from "../tools/engine";
import { startInterruptible } from "./interruption";
import { formatResult, measure, median, table, type Measurement } from "./measure";
import { estimateRatio, formatRatio } from "./ratio";
import { variantOrder, countResources, createStack, destroyResources, type Variant } from "./stacks";

const rounds = 7;
const names = [1, 2, 3].map((number) => `shop1-${number}`);

interface Sample extends Measurement {
  /** The part of `seconds` that the shell script took after `pulumi up`. */
  shell?: number;
  /** The number of SSH logins to each guest during the creation. */
  logins: number[];
}

/**
 * Measures the creation of three Synced members, with plain resources and a minimal shell script, and with this
 * package. Each cluster is verified as soon as its creation ends.
 */
export async function cluster(engine: Engine, folder: string): Promise<string> {
  const samples: Record<Variant, Sample[]> = { plain: [], ours: [] };
  const resources: Partial<Record<Variant, Record<string, number>>> = {};
  for (let round = 0; round <= rounds; round++)
    for (const kind of variantOrder(round)) {
      const stack = await createStack(kind, engine, folder, { clusters: 1, members: 3 });
      const sample = await measureOnce(kind, stack, folder);
      resources[kind] = await countResources(stack);
      await destroyResources(stack, "--remove");
      console.error(`${round === 0 ? "warm-up" : `round ${round}`}, ${kind}: ${sample.seconds.toFixed(1)} s`);
      if (round > 0) samples[kind].push(sample);
    }
  deepEqual(resources.ours, resources.plain);
  return formatReport(samples);
}

async function measureOnce(kind: Variant, stack: Stack, folder: string): Promise<Sample> {
  const sample: Sample = { ...(await measure(stack.pulumi(["up", "--yes", "--skip-preview"]))), logins: [] };
  const addresses = (
    JSON.parse((await stack.pulumi(["stack", "output", "addresses", "--json"])).stdout) as string[][]
  )[0]!;
  if (kind === "plain") {
    const scratch = join(folder, "shell");
    rmSync(scratch, { recursive: true, force: true });
    mkdirSync(scratch, { mode: 0o700 });
    const members = names.map((name, index) => ({ name, address: addresses[index]!, server: "", volume: "" }));
    for (const self of members)
      writeFileSync(
        join(scratch, `${self.address}.cnf`),
        renderOptionsFile(
          {
            owner: { project: "", stack: "", cluster: "shop1" },
            members,
            options: { vendor: "mariadb", configuration: {} },
          },
          self,
          { certificate: "" },
        ),
      );
    const shell = await measure(
      startInterruptible(
        () => execa(join(__dirname, "cluster.sh"), [stack.keyFile, scratch, ...addresses], { detached: true }),
        true,
      ),
    );
    Object.assign(sample, { seconds: sample.seconds + shell.seconds, shell: shell.seconds });
  }
  const connections = await Promise.all(
    addresses.map((address, index) =>
      connectToGuest(
        { name: names[index]!, address },
        {
          run: "",
          access: { user: "debian", privateKey: readFileSync(stack.keyFile, "utf8") },
          secrets: [],
          log: () => undefined,
        },
      ),
    ),
  );
  try {
    sample.logins = await Promise.all(connections.map(verifyMember));
  } finally {
    connections.forEach((connection) => connection.close());
  }
  return sample;
}

/** Checks that a member is Synced and correctly set up. Returns the number of earlier SSH logins. */
async function verifyMember({ guest }: Connection): Promise<number> {
  const asked = ["wsrep_cluster_size", "wsrep_cluster_status", "wsrep_local_state_comment"];
  const rows = await guest.probe(
    `mariadb -NBe "SHOW STATUS WHERE Variable_name IN ('${asked.join("', '")}')" | sort; findmnt -no FSTYPE /var/lib/datastore; systemctl is-enabled mariadb; journalctl -q -t sshd -g '^Accepted publickey' | wc -l`,
  );
  const [size, status, state, fileSystem, enabled, logins] = rows
    .trim()
    .split("\n")
    .map((row) => row.split("\t").at(-1));
  deepEqual([size, status, state, fileSystem, enabled], ["3", "Primary", "Synced", "xfs", "enabled"]);
  return Number(logins) - 1;
}

function formatReport({ plain, ours }: Record<Variant, Sample[]>): string {
  const all = (samples: Sample[]) => median(samples.map(({ seconds }) => seconds));
  const [a, b] = [all(plain), all(ours)];
  const row = (what: string, samples: Sample[], seconds: number) => [
    what,
    seconds,
    `${samples.map((sample) => sample.seconds.toFixed(1)).join(", ")}`,
    Math.max(...samples.map(({ mebibytes }) => mebibytes)),
    [...new Set(samples.flatMap(({ logins }) => logins))].sort().join(", "),
  ];
  const ratio = estimateRatio(ours.map(({ seconds }, round) => seconds / plain[round]!.seconds));
  const middle = ours.find(({ seconds }) => seconds === b)!;
  return `### Creating three Synced members

${table(["", "seconds, median", "each", "peak MiB of `pulumi up`", "logins to a guest"], [row("(a) plain resources, then the shortest shell script", plain, a), row("(b) this package", ours, b)])}

${formatRatio("(b)/(a)", ratio, 1)}
${formatResult("Logins of (b) to a guest", Math.max(...ours.flatMap(({ logins }) => logins)), 1)}

Of (a), the script takes ${median(plain.map(({ shell }) => shell!)).toFixed(1)} s. Of (b):

${table(["until", "seconds", "since the last"], milestones(middle))}`;
}

/** Returns the milestones in a run's output. Ignores the diagnostics at the end, which repeat the same lines. */
function milestones({ lines: all, seconds }: Sample): (string | number)[][] {
  const again = all.findIndex(({ line }) => line.startsWith("Diagnostics:"));
  const lines = again < 0 ? all : all.slice(0, again);
  const marks: [string, number][] = [];
  const first = (what: string, pattern: RegExp) => {
    const found = lines.find(({ line }) => pattern.test(line));
    if (found) marks.push([what, found.at]);
  };
  const last = (what: string, pattern: RegExp) => {
    const found = lines.filter(({ line }) => pattern.test(line)).at(-1);
    if (found) marks.push([what, found.at]);
  };
  first("creation of the first resource begins", / creating/);
  last("all servers are ACTIVE", /compute:Instance .* created/);
  last("all volumes are attached", /compute:VolumeAttach .* created/);
  last("all guests accept SSH logins", /shows the host key/);
  first("all members are observed and the plan is ready", /\] plan: /);
  for (const { at, line } of lines) {
    const step = /\] step \d+\/\d+ (.*): done in /.exec(line);
    if (step) marks.push([`\`${step[1]}\``, at]);
  }
  marks.push(["the run ends", seconds]);
  return marks
    .sort((x, y) => x[1] - y[1])
    .map(([what, at], index, sorted) => [what, at, at - (sorted[index - 1]?.[1] ?? 0)]);
}
