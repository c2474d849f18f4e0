import execa from "execa";
import { relative } from "node:path";
import { styleText } from "node:util";
import { formatTable } from "../cli/table";
import type { Progress } from "../tools/progress";
import * as devcloud from "./index";
import { cloudsYaml } from "./index";

const startedAt = Date.now();
const progress: Progress = (line) =>
  console.log(`[${((Date.now() - startedAt) / 1000).toFixed(1).padStart(5)} s] ${line}`);

interface Command {
  usage: string;
  run(...args: string[]): Promise<void>;
}

const printTable = (head: string[], rows: (string | number)[][]) =>
  console.log(
    `${formatTable(
      head.map((word) => (process.stdout.isTTY ? styleText("bold", word) : word)),
      rows.map((row) => row.map(String)),
    )}\n`,
  );

/** Splits a list of server names, such as `orders-1,orders-2`. */
const servers = (names = "") => names.split(",").filter(Boolean);

const commands: Record<string, Command> = {
  up: {
    usage: "[--two-regions]",
    async run(flag) {
      process.once("SIGINT", () => void (interruption = handleInterrupt()));
      await (flag === "--two-regions" ? devcloud.upWithSecondRegion : devcloud.up)(progress);
      progress("the devcloud is up; to use it:");
      console.log(`  export OS_CLIENT_CONFIG_FILE=${cloudsYaml} OS_CLOUD=devcloud`);
    },
  },
  down: {
    usage: "",
    async run() {
      await devcloud.down(progress);
      progress("the devcloud has been removed");
    },
  },
  status: {
    usage: "",
    async run() {
      const found = await devcloud.status();
      if (!found) return console.log("The devcloud is down: run `npm run devcloud -- up` to start it.");
      printTable(
        ["service", "state"],
        found.services.map(({ name, description: says }) => [name, says]),
      );
      printTable(
        ["host", "zone", "servers"],
        found.hosts.map(({ name, zone, servers }) => [name, zone, servers]),
      );
      printTable(
        ["server", "state", "host", "flavor", "MiB", "addresses"],
        found.servers.map((each) => [each.name, each.state, each.host, each.flavor, each.mebibytes, each.addresses]),
      );
      printTable(
        ["volume", "state", "GiB", "server"],
        found.volumes.map((each) => [each.name, each.state, each.gibibytes, each.server]),
      );
      console.log(
        `control plane memory: ${found.mebibytes} MiB\nlogs: ${relative(process.cwd(), cloudsYaml).replace("clouds.yaml", "log/")}`,
      );
      if (found.services.some((service) => !service.running)) process.exitCode = 1;
    },
  },
  logs: {
    usage: "SERVICE|SERVER [--follow]",
    async run(name = "", follow) {
      await execa("tail", ["--lines=200", ...(follow === "--follow" ? [follow] : []), await devcloud.logFileOf(name)], {
        stdio: "inherit",
      });
    },
  },
  "power-cut": { usage: "SERVER,…", run: (names) => devcloud.powerCut(servers(names)) },
  "power-on": { usage: "SERVER,…", run: (names) => devcloud.powerOn(servers(names)) },
  freeze: { usage: "SERVER,…", run: (names) => devcloud.freeze(servers(names)) },
  thaw: { usage: "SERVER,…", run: (names) => devcloud.thaw(servers(names)) },
  "cut-network": { usage: "FROM,… TO,…", run: (from, to) => devcloud.blockTraffic(servers(from), servers(to)) },
  "mend-network": { usage: "FROM,… TO,…", run: (from, to) => devcloud.unblockTraffic(servers(from), servers(to)) },
  "disconnect-region": { usage: "", run: () => devcloud.cutOffSecondRegion(true) },
  "reconnect-region": { usage: "", run: () => devcloud.cutOffSecondRegion(false) },
  "fill-disk": { usage: "SERVER PATH", run: (server = "", path = "") => devcloud.fillDisk(server, path) },
  "hinder-boots": {
    usage: "SECONDS|never",
    run: (delay = "") => devcloud.delayBoots(delay === "never" ? delay : Number(delay)),
  },
  "stop-service": { usage: "SERVICE", run: (name = "") => devcloud.stopService(name) },
  "start-service": { usage: "SERVICE", run: (name = "") => devcloud.startService(name) },
  front: {
    usage: "METHOD PATH STATUS|SECONDSs|none [TIMES]",
    async run(method = "", path = "", fault = "", times) {
      const proxy = await devcloud.startApiProxy();
      const seconds = /^(\d+)s$/.exec(fault)?.[1];
      proxy.injectFault({
        method,
        path: new RegExp(path),
        times: times ? Number(times) : undefined,
        ...(seconds ? { seconds: Number(seconds) } : { answer: fault === "none" ? fault : Number(fault) }),
      });
      console.log(
        `the proxy runs until you press Ctrl-C; to use it:\n  export OS_CLIENT_CONFIG_FILE=${proxy.cloudsYaml} OS_CLOUD=devcloud`,
      );
    },
  },
};

let interruption: Promise<never> | undefined;

/** Cleans up after the first Ctrl-C. A second Ctrl-C exits immediately and leaves the cleanup to the next command. */
async function handleInterrupt(): Promise<never> {
  process.once("SIGINT", () => process.exit(130));
  progress("interrupted, cleaning up");
  await devcloud.cleanUpAfterInterrupt().catch((error: Error) => console.error(error.message));
  return process.exit(130);
}

const [name = "", ...args] = process.argv.slice(2);
const command = commands[name];
const argumentRange =
  command &&
  ([
    command.usage.split(" ").filter((word) => word && !word.startsWith("[")).length,
    command.usage.split(" ").filter(Boolean).length,
  ] as const);
if (!command || args.length < argumentRange![0] || args.length > argumentRange![1]) {
  console.error(
    [
      "Usage: npm run devcloud -- COMMAND",
      ...Object.entries(commands).map(([each, { usage }]) => `  ${each} ${usage}`),
    ].join("\n"),
  );
  process.exit(2);
}
command.run(...args).catch(async (error: Error) => {
  // After Ctrl-C this never returns, which suppresses errors caused by the cleanup.
  await interruption;
  console.error(error.message);
  process.exit(1);
});
