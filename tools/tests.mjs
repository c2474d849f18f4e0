// Runs the tests: those that are named, else all, two jobs at a time. Quick ones go first, those on real guests last:
// as many chapters of their lives as there is time for, one at a time. With `--full` the ones that take hours, and draw
// no lots, in their place. The failures come again at the end, and the last line adds up all tests.
import { closeSync, openSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { join, relative, resolve } from "node:path";
import { interrupted, program, root, run, statusOf } from "./commands.mjs";
import { summary } from "./summary.mjs";

const mocha = "node_modules/mocha/bin/mocha.js";
const within = (...places) => places.map((place) => `test/${place}/**/*.test.ts`);
/**
 * The longest first. To pack the package takes `dist` away for a moment: all that need it are one job. The devcloud's
 * own tests make a second one: beside them there is none.
 */
const quick = [
  [
    "test/*.test.ts",
    "test/provider/*.test.ts",
    ...within("cli", "components", "percona", "provider/!(datastores)", "scenarios", "simulation", "tools", "package"),
  ],
  within("provider/datastores"),
  within("devcloud"),
];
/** One measures the whole machine, the others build anew what the programs of others run on. */
const alone = ["test/full/figures.test.ts", "test/full/node.test.ts", "test/full/package.test.ts"];
/** Minutes after which no chapter begins that would end later. */
const patience = 45;
const began = Date.now();
const isAlone = (file) => alone.includes(relative(root, resolve(root, file)));
const down = [...program("devcloud/main.ts"), "down"];

const args = process.argv.slice(2);
const full = args[0] === "--full";
const named = full ? args.slice(1) : args;
await run("npm", ["run", "--silent", "check"]);
if (full && named.length > 1 && named.every((file) => file.endsWith(".test.ts"))) process.exit(await inOrder(named));
else if (named.length > 0) await run("node", [mocha, ...named]);
else {
  const counted = (process.env.TESTS_ENDED = join(root, ".devcloud.ended"));
  rmSync(counted, { force: true });
  if (full) {
    await run("node", [mocha, ...alone]);
    await run("node", down);
  }
  // Where a quick one fails nobody waits for the others.
  const status = (await sideBySide(inTurn(quick))) || (await (full ? sideBySide(inTurn(long())) : chapters()));
  console.log(summary(readFileSync(counted, "utf8")));
  rmSync(counted);
  process.exit(status);
}

function inTurn(jobs) {
  return () => jobs.shift();
}

/** The files that take hours, each a job. */
function long() {
  const files = readdirSync(join(root, "test/full"))
    .filter((name) => name.endsWith(".test.ts"))
    .map((name) => `test/full/${name}`);
  return [...files.filter((file) => !isAlone(file)).map((file) => [file]), within("vertica")];
}

/** Runs the chapters on real guests one at a time, because two cause false timeouts. Returns the worst exit status. */
async function chapters() {
  const { Dealer, passes } = createRequire(import.meta.url)("./chapters");
  const dealer = new Dealer(passes(), began + patience * 60_000);
  const fileOf = (chapter) => chapter && [`test/lives/${chapter}.test.ts`];
  const status = await sideBySide(
    () => fileOf(dealer.next()),
    ([file], minutes) => dealer.ended(file.slice("test/lives/".length, -".test.ts".length), minutes),
    [1],
  );
  if (dealer.rest) console.log(`left to another run, for want of time: ${dealer.rest}`);
  return status;
}

/**
 * First those that must be alone, one after another, then the others, beside which no devcloud of theirs is left. The
 * worst exit status.
 */
async function inOrder(files) {
  const first = files.filter(isAlone);
  const others = files.filter((file) => !isAlone(file));
  if (first.length === 0) return sideBySide(inTurn(others.map((file) => [file])));
  const status = await statusOf("node", [mocha, ...first]);
  if (others.length === 0 || interrupted) return status;
  await run("node", down);
  return Math.max(status, await sideBySide(inTurn(others.map((file) => [file]))));
}

/**
 * Runs one job at a time in each lane, and returns the worst exit status. Each lane has its own devcloud, and a job's
 * output is printed when the job ends. `next` returns the files of the next job, and `ended` gets each job's minutes.
 */
async function sideBySide(next, ended = () => undefined, lanes = [1, 2]) {
  let worst = 0;
  const lane = async (number) => {
    const env = { ...process.env, DEVCLOUD: `.devcloud.${number}` };
    const report = join(root, `.devcloud.${number}.report`);
    for (let files = next(); files && !interrupted; files = next()) {
      const what = files.join(" ");
      const start = Date.now();
      console.log(`begun: ${what}`);
      const output = openSync(report, "w");
      const status = await statusOf("node", [mocha, ...files], { stdio: ["ignore", output, output], env });
      closeSync(output);
      console.log(
        `${readFileSync(report, "utf8")}\nended: ${what}, ${status === 0 ? "all passed" : `exit status ${status}`}`,
      );
      rmSync(report);
      ended(files, (Date.now() - start) / 60_000);
      worst = Math.max(worst, status);
    }
    await statusOf("node", down, { env });
  };
  await Promise.all(lanes.map(lane));
  return worst;
}
