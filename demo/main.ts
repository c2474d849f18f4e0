import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import execa from "execa";
import { cloudsYaml, down, checkHostRequirements, objectStore, reserve, up } from "../devcloud";
import { engine, type Engine } from "../tools/engine";
import { members } from "./members";
import { stack, type Stack } from "./stack";

const root = dirname(__dirname);
const folder = join(root, ".demo");
const keep = process.argv.includes("--keep");
const began = Date.now();
const times: [string, number][] = [];

const log = (line: string) => console.log(`[${((Date.now() - began) / 1000).toFixed(0).padStart(4)} s] ${line}`);

let interrupted = false;
let pulumi: ReturnType<Stack["pulumi"]> | undefined;
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"])
  process.on(signal, () => {
    if (!interrupted) log("interrupted: waiting for the current command (Ctrl-C again stops it), then cleaning up");
    interrupted = true;
    // A terminal sends Ctrl-C to the whole process group. Other signals reach only this process.
    if (signal !== "SIGINT") pulumi?.kill("SIGINT");
  });

async function part<T>(name: string, act: () => Promise<T>): Promise<T> {
  if (interrupted && act !== clean) throw new Error("interrupted");
  const start = Date.now();
  console.log(`\n── ${name}`);
  try {
    return await act();
  } finally {
    times.push([name, (Date.now() - start) / 1000]);
  }
}

/** Creates a stack of the Galera example. The secrets go to `pulumi config` on standard input. */
async function createStack(tools: Engine, name: string, secrets: Record<string, string>): Promise<Stack> {
  const galera = await stack(tools, join(root, "examples/galera"), folder, name);
  for (const [key, input] of Object.entries({ privateKey: readFileSync(galera.keyFile, "utf8"), ...secrets }))
    await galera.pulumi(["config", "set", "--secret", key], { stdin: "pipe", input });
  const values = ["volumeSize=2", "keepVolumes=false", "deletionProtection=false"];
  await galera.pulumi(["config", "set-all", ...values.flatMap((value) => ["--plaintext", value])]);
  return galera;
}

const show = (galera: Stack, ...args: string[]) => (pulumi = galera.pulumi(args, { stdio: "inherit" }));

const cli = ({ name, program, env }: Stack, ...args: string[]) =>
  execa("node", [join(root, "dist/cli/main.js"), ...args, "--stack", name], {
    ...{ cwd: program, env, extendEnv: false },
    stdio: "inherit",
  });

async function demo(): Promise<void> {
  const [tools] = await part("Install the tools and start OpenStack", () => both(engine(log), up(log)));
  const [access] = await objectStore(() => undefined);
  const backups = {
    backupStore: JSON.stringify({ s3: { ...access, bucket: "backups" } }),
    backupPassword: randomBytes(18).toString("base64url"),
  };
  const galera = await createStack(tools, "demo", backups);
  const shown = (...args: string[]) => show(galera, ...args);
  await part("pulumi up: three servers become one Galera cluster", () => shown("up", "--yes"));
  await part("Query the members", () => askMembers(galera));
  await part("pulumi preview: nothing to do", () => shown("preview", "--expect-no-changes"));
  if (keep) return printHowToExplore(galera);
  await galera.pulumi(["config", "set", "members", "5"]);
  await part("pulumi preview: what members 3 to 5 will do", () => shown("preview"));
  await part("pulumi up: two members join", () => shown("up", "--yes", "--skip-preview"));
  await part("Query the members", () => askMembers(galera));
  await galera.pulumi(["config", "set", "members", "3"]);
  await part("pulumi up: two members leave, then their servers are deleted", () => shown("up", "--yes"));
  await part("Take a backup, and list all", () => cli(galera, "backup", "orders").then(() => cli(galera, "backups")));
  await part("pulumi destroy, which takes a final backup", () => shown("destroy", "--yes", "--remove"));
  await restore(await createStack(tools, "restored", backups));
}

/** Restores the destroyed cluster in a stack that knows only the store and the password. */
async function restore(galera: Stack): Promise<void> {
  await galera.pulumi(["config", "set", "restoreCluster", "orders"]);
  await part("pulumi up: a new stack restores the backup", () => show(galera, "up", "--yes"));
  await part("Read the restored order", () => cli(galera, "client", "orders-3", "SELECT * FROM shop.orders"));
}

/** Waits for both tasks even if one fails, because cleanup cannot start while the other is running. */
async function both<A, B>(a: Promise<A>, b: Promise<B>): Promise<[A, B]> {
  for (const each of [a, b]) each.catch((error) => log(`${messageOf(error)} (waiting for the other task to finish)`));
  const done = await Promise.allSettled([a, b]);
  for (const each of done) if (each.status === "rejected") throw each.reason;
  return done.map((each) => (each as PromiseFulfilledResult<unknown>).value) as [A, B];
}

async function askMembers(galera: Stack): Promise<void> {
  const cluster = await members(galera);
  try {
    for (const name of cluster.names) {
      const rows = await cluster.sql(
        name,
        "SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_cluster_size', 'wsrep_cluster_status', 'wsrep_local_state_comment')",
      );
      console.log(
        `${name}: ${rows
          .split("\n")
          .map((row) => row.replace("\t", " = "))
          .join(", ")}`,
      );
    }
    const [first = "", last = ""] = [cluster.names[0], cluster.names.at(-1)];
    await cluster.sql(
      first,
      "CREATE OR REPLACE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY, what TEXT); INSERT INTO shop.orders VALUES (1, 'one lamp')",
    );
    console.log(`written on ${first}, read on ${last}: ${await cluster.sql(last, "SELECT * FROM shop.orders")}`);
  } finally {
    cluster.close();
  }
}

function printHowToExplore({ env, keyFile, program }: Stack): void {
  console.log(`
The cluster and its OpenStack are still running. To explore them:
  cd ${program}
  export PATH=${env.PATH!.split(":")[0]}:$PATH PULUMI_HOME=${env.PULUMI_HOME} OS_CLIENT_CONFIG_FILE=${cloudsYaml} OS_CLOUD=devcloud
  export PULUMI_BACKEND_URL=${env.PULUMI_BACKEND_URL} PULUMI_CONFIG_PASSPHRASE_FILE=${env.PULUMI_CONFIG_PASSPHRASE_FILE}
  pulumi stack output
  node ${join(root, "dist/cli/main.js")} status
  ssh -i ${keyFile} debian@ADDRESS       # the addresses are among the outputs
To remove everything:
  npm run devcloud -- down`);
}

/** Removes the whole devcloud with its servers and volumes, so that even a failed demo leaves nothing behind. */
const clean = async (): Promise<void> => {
  await down(log);
  rmSync(folder, { recursive: true, force: true });
};

const messageOf = (error: unknown) => (error instanceof Error ? error.message : String(error));

async function main(): Promise<void> {
  try {
    await checkHostRequirements(log);
    await reserve(log);
    // A demo that was killed or kept may have left resources that are in no state.
    if (existsSync(folder)) await part("Clean up after an earlier demo", clean);
  } catch (error) {
    console.error(messageOf(error));
    process.exit(1);
  }
  try {
    await demo();
  } catch (error) {
    process.exitCode = interrupted ? 130 : 1;
    if (!interrupted) console.error(`\nThe demo failed: ${messageOf(error)}`);
  }
  if (!keep || process.exitCode) await part("Clean up", clean);
  console.log(`\n${times.map(([name, seconds]) => `${seconds.toFixed(1).padStart(7)} s  ${name}`).join("\n")}`);
  console.log(`${((Date.now() - began) / 1000).toFixed(1).padStart(7)} s  total`);
}

void main();
