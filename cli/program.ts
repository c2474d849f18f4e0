import { readFileSync } from "node:fs";
import type { Readable, Writable } from "node:stream";
import { Command, CommanderError, InvalidArgumentError } from "commander";
import { reason } from "../provider/errors";
import { client, load } from "./client";
import { logs, type Journal } from "./logs";
import { clustersOf, type Where } from "./stack";
import { statusOf } from "./status";
import { text } from "./text";
import { unlock } from "./unlock";

/** Where it prints: what was asked for, and what is said beside it. */
export interface Terminal {
  /** What a person gives; `isTTY` where that would be typed. */
  input: Readable & { isTTY?: boolean };
  out: Writable;
  error: Writable;
  colours: boolean;
}

const name = "pulumi-openstack-datastores";
/** As a shell tells of a program that Ctrl-C ended. */
const interrupted = 130;

/** What commands have in common. */
interface Shell extends Terminal {
  /** Makes a command that knows where the stack is. */
  command(usage: string, description: string): Command;
  print(lines: string): void;
  log(line: string): void;
  /** The program's exit code, once the command has ended. */
  code: number;
}

/** Runs one command, and answers its exit code: 2 for what could not be done at all. */
export async function run(args: string[], terminal: Terminal): Promise<number> {
  const { out, error } = terminal;
  const log = (line: string) => void error.write(`${line}\n`);
  const program = new Command(name)
    .description(
      "Looks at the database clusters of a Pulumi stack, and changes nothing, but for `unlock --force` and what `client` is told. It reads what it needs from the stack: nothing is to be set up.",
    )
    .version(version())
    .configureOutput({ writeOut: (help) => out.write(help), writeErr: (help) => error.write(help) })
    .showHelpAfterError("--help tells more")
    .exitOverride();
  const command = (usage: string, description: string) =>
    program
      .command(usage)
      .description(description)
      .option("--cwd <folder>", "folder of the Pulumi program (default: this one)")
      .option("--stack <name>", "name of the stack (default: the one that is selected)");

  const shell: Shell = { ...terminal, command, print: (lines) => out.write(`${lines}\n`), log, code: 0 };
  for (const add of [addStatus, addLogs, addClient, addUnlock]) add(shell);
  try {
    await program.parseAsync(args, { from: "user" });
    return shell.code;
  } catch (failure) {
    if (failure instanceof CommanderError) return failure.exitCode === 0 ? 0 : 2;
    log(`${name}: ${reason(failure).replace(/\s*\n\s*/g, " ")}`);
    return 2;
  }
}

function addStatus(shell: Shell): void {
  const { command, print, log, colours } = shell;
  command("status", "how each cluster of the stack and its members are just now")
    .argument("[cluster]", "only this one, such as orders")
    .option("--cluster <name>", "the same")
    .option("--json", "for machines")
    .addHelpText("after", statusHelp)
    .action(
      async (only: string | undefined, { cluster, json, ...where }: Where & { cluster?: string; json?: boolean }) => {
        const states = await clustersOf(where, only ?? cluster);
        const clusters = await Promise.all(states.map((state) => statusOf(state, where, log)));
        print(json ? JSON.stringify({ clusters }, null, 2) : clusters.map((each) => text(each, colours)).join("\n\n"));
        shell.code = clusters.every(({ well }) => well) ? 0 : 1;
      },
    );
}

function addLogs(shell: Shell): void {
  const { command, log, out } = shell;
  command("logs", "what the database of a member told its journal")
    .argument("<member>", "such as orders-1")
    .option("--lines <number>", "how many of the last lines", count, 50)
    .option("--follow", "go on with each new line until Ctrl-C")
    .addHelpText("after", "\nExit code: 0 done; 2 could not be done; 130 ended by Ctrl-C.")
    .action(async (member: string, { lines, follow, ...where }: Where & Omit<Journal, "to">) => {
      const states = await clustersOf(where);
      shell.code = (await logs(states, member, { lines, follow, to: out }, log)) ? interrupted : 0;
    });
}

function addClient({ command, print, log, input, out }: Shell): void {
  command("client", "what the database of a member answers its administrator")
    .argument("<member>", "such as orders-1")
    .argument(
      "[words...]",
      "a statement of MariaDB in quotes, such as 'SHOW PROCESSLIST'; a command of Redis, such as SLOWLOG GET; after -- where a word begins with a dash",
    )
    .addHelpText("after", clientHelp)
    .action(async (member: string, words: string[], where: Where, self: Command) => {
      if (words.length > 0) return print(await client(await clustersOf(where), member, words, log));
      if (input.isTTY)
        self.error(
          `error: say what ${member} is to do: words after its name, or statements by standard input, as in \`client ${member} <dump.sql\``,
        );
      await load(await clustersOf(where), member, { from: input, to: out }, log);
    });
}

function addUnlock(shell: Shell): void {
  const { command, print, log } = shell;
  command(
    "unlock",
    "who keeps a cluster from being changed: the run that holds its lease, or commands of one that still run",
  )
    .argument("<cluster>", "such as orders")
    .option("--force", "remove the lease of each member, and end the commands that still run")
    .addHelpText("after", unlockHelp)
    .action(async (cluster: string, { force = false, ...where }: Where & { force?: boolean }) => {
      const [state] = await clustersOf(where, cluster);
      const { lines, free } = await unlock(state!, force, where, log);
      print(lines.join("\n"));
      shell.code = free ? 0 : 1;
    });
}

/** Of the package, which lies above both the sources and what is compiled. */
const version = (): string =>
  (JSON.parse(readFileSync(require.resolve(`${name}/package.json`), "utf8")) as { version: string }).version;

function count(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError("Give a whole number.");
  return Number(text);
}

const clientHelp = `
The words go to the member by standard input, and are shown to nobody there. A run that changes the cluster is waited for, 40 s at most.
Without words a Galera member does the statements of standard input, such as a dump, until one fails: client orders-1 <dump.sql

Exit code: 0 done; 2 could not be done.`;

const unlockHelp = `
Without --force it changes nothing. With it, a run that is alive stops at its next command, and what was under way is gone on with by the next
\`pulumi up\`. Commands are told to end (TERM), and killed after 10 s; no other process is. Databases are none of them, and go on.

Exit code: 0 nobody keeps it, or none any more; 1 it is kept, or a member could not be asked; 2 could not be done.`;

const statusHelp = `
role    of a Galera member: in cluster; donor (gives its data to a joiner or a backup, and is well); joining; starting; stopping;
        outside (of the majority); silent (its server does not answer); down; of any: unreachable
state   in the database's own words
lag     of Galera: writes of others that wait here for a second already (wsrep_local_recv_queue), and for which share of that
        second flow control paused the cluster's writes (wsrep_flow_control_paused_ns); of MongoDB: seconds behind the primary
disk    of the data volume; from 90 % on that is wrong
Below the table stands what is wrong, each with the command to go on with. What there is to do is the next run's own plan.

Exit code: 0 all well; 1 something is wrong with a cluster; 2 it could not be looked at.

--json  {"clusters": [{"name", "datastore", "well": boolean, "underWay": string|null (the run that changes it just now),
          "members": [{"name", "address", "leaving": boolean, "role", "state", "version": string|null,
                       "lag": {"words", "waiting", "paused" (share of a second)}|null, "disk": {"used", "size" (bytes)}|null}],
          "plan": [string], "warnings": [string], "wrong": [{"member": string|null, "what", "next": string|null}]}]}
        Keys are added, and never changed.`;
