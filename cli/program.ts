import { readFileSync } from "node:fs";
import type { Readable, Writable } from "node:stream";
import { text } from "node:stream/consumers";
import { Argument, Command, CommanderError, InvalidArgumentError } from "commander";
import { errorMessage } from "../provider/errors";
import { backUpCluster, clustersWithBackups, describeBackup, formatBackups, listClusterBackups } from "./backups";
import { runStatement, streamStatements } from "./client";
import {
  backupHelp,
  backupsHelp,
  clientHelp,
  logsHelp,
  moveInHelp,
  setAsideHelp,
  sshHelp,
  statusHelp,
  unlockHelp,
} from "./help";
import { printDatabaseLogs, type PrintLogsOptions } from "./logs";
import { describeMove, moveCommands, parseMoveSource, runMoveCommand, type MoveCommand } from "./moveIn";
import { addPreviewComment } from "./previewComment";
import { setDataAside } from "./setAside";
import { runSshSession } from "./ssh";
import { readClusters, type StackLocation } from "./stack";
import { inspectCluster } from "./status";
import { formatClusterStatus } from "./statusText";
import { inspectOrReleaseLocks } from "./unlock";

/** The program's standard streams. Results go to `out`; progress and errors go to `error`. */
export interface Terminal {
  /** Standard input. `isTTY` is true if it is an interactive terminal. */
  input: Readable & { isTTY?: boolean };
  out: Writable;
  error: Writable;
  colours: boolean;
}

const name = "pulumi-openstack-datastores";
/** The conventional exit code of a program that Ctrl-C interrupted. */
const interruptedExitCode = 130;
/** OpenSSH's exit code for its own failures. Remote commands often exit with 2, so `ssh` cannot use that code. */
const sshFailedExitCode = 255;

/** The streams and helpers that all subcommands share. */
interface CommandContext extends Terminal {
  /** Adds a subcommand that has the `--cwd` and `--stack` options. */
  command(usage: string, description: string): Command;
  print(lines: string): void;
  log(line: string): void;
  /** The program's exit code, which the subcommand sets. */
  code: number;
}

/** Runs one subcommand and returns its exit code. Code 2 means that the command itself failed. */
export async function runCli(args: string[], terminal: Terminal): Promise<number> {
  const { out, error } = terminal;
  const log = (line: string) => void error.write(`${line}\n`);
  const program = new Command(name)
    .description(
      "Inspect the database clusters of a Pulumi stack. Addresses and keys are read from the stack, so no setup is needed. Only `backup`, `move-in`, `unlock --force`, `set-aside` and what you run with `client` or `ssh` change anything.",
    )
    .version(packageVersion())
    .configureOutput({ writeOut: (help) => out.write(help), writeErr: (help) => error.write(help) })
    .showHelpAfterError("Run with --help for usage.")
    .exitOverride();
  const command = (usage: string, description: string) =>
    program
      .command(usage)
      .description(description)
      .option("--cwd <folder>", "folder of the Pulumi program (default: the current folder)")
      .option("--stack <name>", "name of the stack (default: the selected stack)");

  const context: CommandContext = { ...terminal, command, print: (lines) => out.write(`${lines}\n`), log, code: 0 };
  for (const add of [
    addStatus,
    addLogs,
    addClient,
    addSsh,
    addBackup,
    addBackups,
    addMoveIn,
    addUnlock,
    addSetAside,
    addPreviewComment,
  ])
    add(context);
  try {
    await program.parseAsync(args, { from: "user" });
    return context.code;
  } catch (failure) {
    if (failure instanceof CommanderError) return failure.exitCode === 0 ? 0 : 2;
    log(describeFailure(failure));
    return 2;
  }
}

const describeFailure = (failure: unknown): string => `${name}: ${errorMessage(failure).replace(/\s*\n\s*/g, " ")}`;

function addStatus(context: CommandContext): void {
  const { command, print, log, colours } = context;
  command("status", "show the current health of each cluster and its members")
    .argument("[cluster]", "show only this cluster, such as orders")
    .option("--cluster <name>", "same as the [cluster] argument")
    .option("--json", "print the result as JSON")
    .addHelpText("after", statusHelp)
    .action(
      async (
        clusterArgument: string | undefined,
        { cluster, json, ...where }: StackLocation & { cluster?: string; json?: boolean },
      ) => {
        const states = await readClusters(where, clusterArgument ?? cluster);
        const clusters = await Promise.all(states.map((state) => inspectCluster(state, where, log)));
        print(
          json
            ? JSON.stringify({ clusters }, null, 2)
            : clusters.map((each) => formatClusterStatus(each, colours)).join("\n\n"),
        );
        context.code = clusters.every(({ well }) => well) ? 0 : 1;
      },
    );
}

function addLogs(context: CommandContext): void {
  const { command, log, out } = context;
  command("logs", "print the systemd journal of a member's database")
    .argument("<member>", "name of the member, such as orders-1")
    .option("--lines <number>", "number of most recent lines to print", parseCount, 50)
    .option("--follow", "keep printing new lines until Ctrl-C")
    .addHelpText("after", logsHelp)
    .action(async (member: string, { lines, follow, ...where }: StackLocation & Omit<PrintLogsOptions, "to">) => {
      const states = await readClusters(where);
      context.code = (await printDatabaseLogs(states, member, { lines, follow, to: out }, log))
        ? interruptedExitCode
        : 0;
    });
}

function addClient({ command, print, log, input, out }: CommandContext): void {
  command("client", "run a statement on a member as the database administrator")
    .argument("<member>", "name of the member, such as orders-1")
    .argument("[args...]", "statement or command to run (default: read standard input)")
    .addHelpText("after", clientHelp)
    .action(async (member: string, args: string[], where: StackLocation, self: Command) => {
      if (args.length > 0) return print(await runStatement(await readClusters(where), member, args, log));
      if (input.isTTY)
        self.error(
          `error: must give a statement to run on ${member}. Pass it after the member's name, or redirect standard input, as in \`client ${member} <dump.sql\``,
        );
      await streamStatements(await readClusters(where), member, { from: input, to: out }, log);
    });
}

function addSsh(context: CommandContext): void {
  const { command, log, input, out, error } = context;
  command("ssh", "open a shell on a member, or run a command there")
    .argument("<member>", "name of the member, such as orders-1")
    .argument("[command...]", "command to run, after -- (default: a login shell)")
    .option("-t, --tty", "run the command in a terminal, for programs such as top")
    .addHelpText("after", sshHelp)
    .action(async (member: string, words: string[], { tty, ...where }: StackLocation & { tty?: boolean }) => {
      try {
        context.code = await runSshSession(await readClusters(where), member, { words, tty, input, out, error }, log);
      } catch (failure) {
        log(describeFailure(failure));
        context.code = sshFailedExitCode;
      }
    });
}

function addBackup({ command, print, log }: CommandContext): void {
  command("backup", "take a backup now, and wait until it is complete")
    .argument("<cluster>", "name of the cluster, such as orders")
    .option("--json", "print the result as JSON")
    .addHelpText("after", backupHelp)
    .action(async (cluster: string, { json, ...where }: StackLocation & { json?: boolean }) => {
      const [state] = clustersWithBackups(await readClusters(where, cluster));
      const backup = await backUpCluster(state!, log);
      print(json ? JSON.stringify(backup, null, 2) : describeBackup(backup));
    });
}

function addBackups(context: CommandContext): void {
  const { command, print, log } = context;
  command("backups", "list the backups and the periods that can be restored")
    .argument("[cluster]", "show only this cluster, such as orders")
    .option("--json", "print the result as JSON")
    .addHelpText("after", backupsHelp)
    .action(async (cluster: string | undefined, { json, ...where }: StackLocation & { json?: boolean }) => {
      const states = clustersWithBackups(await readClusters(where, cluster));
      const clusters = await Promise.all(states.map((state) => listClusterBackups(state, log)));
      print(json ? JSON.stringify({ clusters }, null, 2) : clusters.map(formatBackups).join("\n\n"));
      context.code = clusters.every(({ problems }) => problems.length === 0) ? 0 : 1;
    });
}

function addMoveIn(context: CommandContext): void {
  const { command, print, log, input } = context;
  command("move-in", "copy a running MariaDB or MySQL server into a Galera cluster")
    .addArgument(new Argument("<command>").choices(moveCommands))
    .argument("<cluster>", "name of the cluster, such as orders")
    .addHelpText("after", moveInHelp)
    .action(async (verb: MoveCommand, cluster: string, where: StackLocation) => {
      const source = verb === "start" ? parseMoveSource(input.isTTY ? "" : await text(input)) : undefined;
      const [state] = await readClusters(where, cluster);
      const move = await runMoveCommand(state!, verb, log, source);
      print(describeMove(move));
      context.code = ["ready", "finished", "cancelled"].includes(move.phase) ? 0 : 1;
    });
}

function addUnlock(context: CommandContext): void {
  const { command, print, log } = context;
  command("unlock", "show which run holds a cluster's lock, or release it with --force")
    .argument("<cluster>", "name of the cluster, such as orders")
    .option("--force", "remove each member's lease and terminate the commands that a run left running")
    .addHelpText("after", unlockHelp)
    .action(async (cluster: string, { force = false, ...where }: StackLocation & { force?: boolean }) => {
      const [state] = await readClusters(where, cluster);
      const { lines, free } = await inspectOrReleaseLocks(state!, force, where, log);
      print(lines.join("\n"));
      context.code = free ? 0 : 1;
    });
}

function addSetAside({ command, print, log }: CommandContext): void {
  command("set-aside", "rename the data directory of a stopped member, so that it copies all data again")
    .argument("<member>", "name of the member, such as orders-1")
    .addHelpText("after", setAsideHelp)
    .action(async (member: string, where: StackLocation) =>
      print(await setDataAside(await readClusters(where), member, log)),
    );
}

/** Returns the package's version. The path is resolved by package name, so it works from the sources and `dist/`. */
const packageVersion = (): string =>
  (JSON.parse(readFileSync(require.resolve(`${name}/package.json`), "utf8")) as { version: string }).version;

function parseCount(value: string): number {
  if (!/^\d+$/.test(value)) throw new InvalidArgumentError("It must be a whole number.");
  return Number(value);
}
