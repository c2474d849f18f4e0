import { join } from "node:path";
import { newKey, publicHalf } from "../test/provider/guest/sshd";
import { HelperProcess } from "./helperProcess";
import { formatResult, median, table } from "./measure";
import { installationMilliseconds } from "./simulated";

const few = 3;
const many = 50;
const sizes = [few, 10, many];
const rounds = 3;
/** The steps that run on all members in parallel. */
const steps = ["install", "mount", "configure"];
const headings = ["login", "lease", "observe and preflight", ...steps, "observe again", "all"];

interface Sample {
  size: number;
  marks: Record<string, number>;
  /** Peak memory of the run's process. */
  mebibytes: number;
  logins: number[];
}

/**
 * Measures the phases that run on all new members in parallel. It uses real SSH and simulated guests that respond as
 * slowly as real ones.
 */
export async function phases(): Promise<string> {
  const samples: Sample[] = [];
  for (let round = 0; round < rounds; round++)
    for (const size of round % 2 === 0 ? sizes : [...sizes].reverse()) {
      const sample = await measureOnce(size);
      console.error(`${size} guests: ${sample.marks.all!.toFixed(1)} s`);
      samples.push(sample);
    }
  return formatReport(samples);
}

async function measureOnce(size: number): Promise<Sample> {
  const privateKey = newKey();
  const members = Array.from({ length: size }, (_, index) => ({
    name: `shop1-${index + 1}`,
    address: `127.18.0.${index + 1}`,
    server: `server-${index}`,
    volume: `volume-${index}`,
  }));
  const guests = new HelperProcess("the simulated guests", join(__dirname, "simulated.ts"), [
    members.map(({ address }) => address).join(),
    publicHalf(privateKey).wire.toString("base64"),
  ]);
  const run = new HelperProcess("the run's process", join(__dirname, "run.js"));
  try {
    await guests.waitFor("ready", 60);
    run.send({ members, privateKey, steps });
    await run.waitFor("all", 180, [guests]);
    guests.send({ ask: "logins" });
    const { mebibytes, ...marks } = run.received as Record<string, number>;
    return { size, marks, mebibytes: mebibytes!, logins: await guests.waitFor("logins", 10) };
  } finally {
    await Promise.all([guests.end(), run.end()]);
  }
}

function formatReport(samples: Sample[]): string {
  const installation = installationMilliseconds / 1000;
  const of = (size: number) => samples.filter((sample) => sample.size === size);
  const took = (size: number, what = "all") => median(of(size).map(({ marks }) => marks[what]!));
  const ratio = (size: number, without = 0) => (took(size) - without) / (took(few) - without);
  const rows = sizes.map((size) => [
    `${size}`,
    ...headings.map((heading) => took(size, heading)),
    of(size)
      .map(({ marks }) => marks.all!.toFixed(1))
      .join(", "),
    [...new Set(of(size).flatMap(({ logins }) => logins))].sort().join(", "),
    Math.max(...of(size).map(({ mebibytes }) => mebibytes)),
    ratio(size),
    ratio(size, installation),
  ]);
  const head = [
    "guests",
    ...headings.map((each) => `${each}, seconds`),
    "each",
    "logins to a guest",
    "peak MiB of the run",
    `of the time for ${few}`,
    "without the installation",
  ];
  return `### Parallel phases on simulated guests (an installation takes ${installation} s)

${table(head, rows)}

${formatResult(`The time for ${many} guests relative to ${few}`, ratio(many), 1.3)}
${formatResult("The same without the simulated installation", ratio(many, installation), 1.3)}
${formatResult("Logins to a guest", Math.max(...samples.flatMap(({ logins }) => logins)), 1)}`;
}
