import { rmSync } from "node:fs";
import { cpus, totalmem } from "node:os";
import { down, folder as devcloud, checkHostRequirements, reserve, up } from "../devcloud";
import { errorMessage } from "../provider/errors";
import { engine } from "../tools/engine";
import { cluster } from "./cluster";
import { downloads } from "./downloads";
import { features } from "./features";
import { throwIfInterrupted, handleSignals, interrupted } from "./interruption";
import { phases } from "./phases";
import { previews } from "./previews";
import { memory, tuning } from "./tuning";

const folder = `${devcloud}.bench`;
const log = (line: string) => console.error(line);
const remove = () => rmSync(folder, { recursive: true, force: true });
const parts = { cluster, features, previews, phases, tuning, memory, downloads };

/** Runs the named benchmarks. Prints the results as Markdown to standard output, and progress to standard error. */
async function bench(named: string[]): Promise<void> {
  // An earlier run may have left servers with the same names.
  await down(log);
  remove();
  throwIfInterrupted();
  const tools = await engine(log);
  throwIfInterrupted();
  await up(log);
  console.log(
    `${cpus().length} × ${cpus()[0]?.model}, ${Math.round(totalmem() / 2 ** 30)} GiB, Node.js ${process.versions.node}\n`,
  );
  for (const [name, part] of Object.entries(parts)) {
    throwIfInterrupted();
    if (named.length === 0 || named.includes(name)) console.log(`${await part(tools, folder)}\n`);
  }
}

/** Runs an action and reports its failure without throwing, so that the later cleanup still runs. */
async function attempt(act: () => unknown): Promise<void> {
  try {
    await act();
  } catch (error) {
    process.exitCode = 1;
    console.error(errorMessage(error));
  }
}

/** Runs all benchmarks, or those named on the command line. */
async function main(named: string[]): Promise<void> {
  const unknown = named.filter((name) => !(name in parts));
  if (unknown.length > 0)
    throw new Error(
      `cannot run the unknown benchmark ${unknown.join(", ")}. Name any of ${Object.keys(parts).join(", ")}, or none to run all`,
    );
  // This benchmark needs no cloud.
  if (named.join() === "downloads") return console.log(await downloads());
  await checkHostRequirements(log);
  const release = await reserve(log);
  // Before this point a signal may end the process, because there is nothing to clean up.
  handleSignals(log);
  await attempt(() =>
    bench(named).catch((error) => {
      // Failures are expected after an interruption.
      if (!interrupted()) throw error;
    }),
  );
  for (const act of [() => down(log), remove, release]) await attempt(act);
  if (interrupted()) process.exitCode = 130;
}

main(process.argv.slice(2)).catch((error) => {
  console.error(errorMessage(error));
  process.exitCode = 1;
});
