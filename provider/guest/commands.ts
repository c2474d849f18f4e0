import { once } from "node:events";
import { createInterface } from "node:readline";
import { pipeline } from "node:stream/promises";
import { Readable, type Writable } from "node:stream";
import type { NodeSSH } from "node-ssh";
import pLimit from "p-limit";
import type { ClientChannel } from "ssh2";
import { CommandFailed, errorMessage } from "../errors";
import { abortEnclosingWaits } from "../waiting";
import { PersistentCommand, timeoutExitCode, type CommandResult } from "./persistentCommand";
import { destroyHungConnection, hasConnectionDropped } from "./disconnects";
import { toLengthPrefixedChunks } from "./feed";
import type { Guest } from "./guest";
import { requireLeaseScript } from "./lease";
import { sudoPrefix, redactSecrets, type SshSessionSettings } from "./session";
import { sh } from "./shell";

/** Timeout of a read-only command. */
const probeTimeoutSeconds = 60;
/** Timeout of a command that changes a guest. Longer work runs in a systemd unit, which the provider polls. */
const runTimeoutSeconds = 900;
/** Age at which a `PersistentCommand` is restarted, because its memory use may grow with each request. */
const persistentMaxAgeSeconds = 300;
/** Extra time to wait for a command after its timeout, before the connection to the guest is destroyed. */
const graceSeconds = 30;
/**
 * OpenSSH allows 10 sessions on one connection (`MaxSessions`). The rest are left for the lease, for persistent
 * commands and for streams.
 */
const maxConcurrentCommands = 5;

/** Runs a read-only command as root, and streams its output line by line until it exits or `until` is aborted. */
export type RunWithStreamedOutput = (command: string, to: Writable, until: AbortSignal) => Promise<void>;

/**
 * Runs a mutating command as root with input of any length, and streams its output line by line. The command fails
 * unless this `pulumi up` holds the guest's lease (a lock with a timeout).
 */
export type RunWithStreamedInput = (command: string, from: Readable, to: Writable) => Promise<void>;

/**
 * Returns shell commands that abort a script if its standard input was cut short. They read all of the input and check
 * its length before the rest of the script runs.
 *
 * The check is needed because a dropped connection looks like a normal end of input, and truncated SQL may still be
 * valid. The input may be secret, so it is buffered in a shell variable instead of a file.
 */
const requireCompleteInputScript = (stdin: string): string =>
  stdin === ""
    ? ""
    : sh`input=$(cat; echo .)
[ "$(printf %s "$input" | wc -c)" = ${Buffer.byteLength(stdin) + 1} ] || { echo "received incomplete input" >&2; exit 1; }
exec < <(printf %s "\${input%.}"); unset input
`;

/**
 * Returns a function that runs a command over SSH and streams its output line by line. Aborting `until` closes the
 * command's standard output, which ends even a command that would print forever.
 */
export const createStreamingCommandRunner =
  (ssh: NodeSSH, name: string, session: SshSessionSettings) =>
  async (
    command: string,
    displayCommand: string,
    to: Writable,
    { from, until }: { from?: Readable; until?: AbortSignal },
  ): Promise<void> => {
    let code: number | null = null;
    let stderr = "";
    const commandError = (details: string) =>
      new CommandFailed(name, redactSecrets(session, displayCommand), code, redactSecrets(session, details));
    const channel = await new Promise<ClientChannel>((resolve, reject) => {
      if (!ssh.connection) throw new Error("not connected");
      ssh.connection.exec(
        sh`${[...sudoPrefix(session), "/bin/bash", "--norc", "-euo", "pipefail", "-c", command]}`,
        (error, opened) => {
          if (error) return reject(error);
          // Attach the listeners at once: a short command may already have exited when the channel opens.
          opened.on("exit", (status: number | null) => {
            code = status;
          });
          opened.stderr.on("data", (chunk: Buffer) => {
            stderr += chunk.toString();
          });
          // Ignore write errors: a command that stops reading its input exits and reports its own error. After a
          // read error the last chunk is missing, so the guest kills the command.
          if (from)
            void pipeline(Readable.from(toLengthPrefixedChunks(from)), opened, { end: false })
              .catch(() => undefined)
              .then(() => opened.end());
          else opened.end();
          resolve(opened);
        },
      );
    }).catch((error) => {
      throw commandError(errorMessage(error));
    });
    const closed = once(channel, "close");
    closed.catch(() => undefined);
    try {
      for await (const line of createInterface({ input: channel, signal: until }))
        if (!to.write(`${redactSecrets(session, line)}\n`)) await once(to, "drain");
      if (until?.aborted) return;
      await closed;
    } finally {
      channel.close();
    }
    if (code !== 0) throw commandError(stderr);
  };

/**
 * Returns the command line that runs a script as root with a timeout. `--norc` skips start-up files, which may print.
 */
const rootCommandLine = (session: SshSessionSettings, seconds: number, script: string): string =>
  sh`${[...sudoPrefix(session), "timeout", String(seconds), "/bin/bash", "--norc", "-euo", "pipefail", "-c", script]}`;

/** Runs a command line and waits for its result. */
async function runOnce(ssh: NodeSSH, line: string, stdin: string, seconds: number): Promise<CommandResult> {
  // `timeout` on the guest cannot kill a process that is blocked on an unresponsive disk, so a local timer backs it up.
  let timedOut = false;
  const timer = setTimeout(
    () => {
      timedOut = true;
      destroyHungConnection(ssh);
    },
    (seconds + graceSeconds) * 1000,
  );
  const result = await ssh
    .execCommand(line, { stdin, noTrim: true })
    .catch((error) => ({ code: null, stdout: "", stderr: errorMessage(error) }))
    .finally(() => clearTimeout(timer));
  return timedOut ? { ...result, stderr: `${result.stderr}\n${timeoutMessage(seconds)}` } : result;
}

const timeoutMessage = (seconds: number): string => `the command did not finish within ${seconds} s`;

/**
 * Returns a function that sends one request at a time to long-running commands on a guest. A command is restarted if it
 * has exited or reached its maximum age.
 */
function createPersistentRunner(
  ssh: NodeSSH,
  session: SshSessionSettings,
): (command: string, line: string) => Promise<CommandResult> {
  const running = new Map<string, PersistentCommand>();
  let queue: Promise<unknown> = Promise.resolve();
  const sendRequest = (command: string, line: string) => {
    let persistent = running.get(command);
    if (persistent && Date.now() - persistent.startedAt > persistentMaxAgeSeconds * 1000) persistent.end();
    if (!persistent || persistent.hasEnded)
      persistent = new PersistentCommand(ssh, rootCommandLine(session, runTimeoutSeconds, command));
    running.set(command, persistent);
    return persistent.request(line, probeTimeoutSeconds);
  };
  return (command, line) => {
    const result = queue.then(() => sendRequest(command, line));
    queue = result;
    return result;
  };
}

/** Returns a `Guest` that runs its commands over an SSH connection. */
export function createSshGuest(ssh: NodeSSH, name: string, session: SshSessionSettings): Guest {
  const redact = (text: string) => redactSecrets(session, text);
  const stdoutOrThrow = ({ code, stdout, stderr }: CommandResult, displayCommand: string, seconds: number) => {
    const details = code === timeoutExitCode ? `${stderr}\n${timeoutMessage(seconds)}` : stderr;
    if (code === 0) return stdout;
    const error = new CommandFailed(name, redact(displayCommand), code, redact(details));
    if (hasConnectionDropped(ssh)) abortEnclosingWaits(error);
    throw error;
  };
  const limit = pLimit(maxConcurrentCommands);
  const execute = async (seconds: number, command: string, stdin = "", displayCommand = command) =>
    stdoutOrThrow(
      await limit(
        runOnce,
        ssh,
        rootCommandLine(session, seconds, requireCompleteInputScript(stdin) + command),
        stdin,
        seconds,
      ),
      displayCommand,
      seconds,
    );
  const sendRequest = createPersistentRunner(ssh, session);
  const run = (command: string, stdin?: string) =>
    execute(runTimeoutSeconds, `${requireLeaseScript(session.run)}\n${command}`, stdin, command);
  return {
    name,
    probe: async (command, stdin = "", { keep } = { keep: false }) =>
      keep
        ? stdoutOrThrow(await sendRequest(command, stdin), command, probeTimeoutSeconds)
        : execute(probeTimeoutSeconds, command, stdin),
    run,
    async write(path, content, { mode = "0644", owner = "root:root" } = {}) {
      // Sync before renaming, so that a power loss leaves either the old file or the new one, never an empty file.
      const replaceScript = sh`
new=$(mktemp ${path}.XXXXXX); trap 'rm -f "$new"' EXIT
chmod ${mode} "$new"; cat >"$new"; chown ${owner} "$new"
if cmp -s "$new" ${path} && [ "$(stat -c %a:%U:%G "$new")" = "$(stat -c %a:%U:%G ${path})" ]; then echo same; exit; fi
sync "$new"; mv "$new" ${path}; sync -f ${path}; echo changed`;
      return (await run(replaceScript, content)).trim() === "changed";
    },
    log: session.log,
  };
}
