import { once } from "node:events";
import { createInterface } from "node:readline";
import { pipeline } from "node:stream/promises";
import { Readable, type Writable } from "node:stream";
import type { NodeSSH } from "node-ssh";
import type { ClientChannel } from "ssh2";
import { CommandFailed, reason } from "../errors";
import { failEnclosingWaits } from "../eventually";
import { Dialogue, tooLate, type Outcome } from "./dialogue";
import { abandon, hasDropped } from "./drops";
import { pieces } from "./feed";
import type { Guest } from "./guest";
import { onlyUnder } from "./lease";
import { become, redacted, type Session } from "./session";
import { sh } from "./shell";

/** Seconds that one command may take. What may take longer runs in a unit on the guest, and runs ask for its state. */
const lookSeconds = 60;
const runSeconds = 900;
/** Seconds for which a command that keeps running gets new questions: it may grow with each. */
const keptSeconds = 300;
/** Seconds that a command whose time is over is still waited for. Then the connection to its guest is cut. */
const graceSeconds = 30;

/**
 * Runs a command as root that changes nothing, and writes each line of its output as it comes, until it ends or `until`
 * says so.
 */
export type Follow = (command: string, to: Writable, until: AbortSignal) => Promise<void>;

/**
 * Runs a command as root that may change something, with input of any length, and writes its output line by line. The
 * guest refuses it when this run does not hold the lease.
 */
export type Feed = (command: string, from: Readable, to: Writable) => Promise<void>;

/**
 * Shell commands that read a command's whole input before the command itself runs. A connection that is cut ends the
 * input like any other end, and half of some SQL may be SQL: only the length shows that all is there. The input may be
 * secret, so it is kept in a variable of the shell, not in a file.
 */
const onlyWhole = (stdin: string): string =>
  stdin === ""
    ? ""
    : sh`input=$(cat; echo .)
[ "$(printf %s "$input" | wc -c)" = ${Buffer.byteLength(stdin) + 1} ] || { echo "the input did not arrive whole" >&2; exit 1; }
exec < <(printf %s "\${input%.}"); unset input
`;

/**
 * Runs a command and writes its output line by line. A command that prints without end ends on its guest once nobody
 * reads it any more: its output closes with the channel.
 */
export const printOver =
  (ssh: NodeSSH, name: string, session: Session) =>
  async (
    command: string,
    shown: string,
    to: Writable,
    { from, until }: { from?: Readable; until?: AbortSignal },
  ): Promise<void> => {
    let code: number | null = null;
    let stderr = "";
    const failed = (why: string) => new CommandFailed(name, redacted(session, shown), code, redacted(session, why));
    const channel = await new Promise<ClientChannel>((resolve, reject) => {
      if (!ssh.connection) throw new Error("not connected");
      ssh.connection.exec(
        sh`${[...become(session), "/bin/bash", "--norc", "-euo", "pipefail", "-c", command]}`,
        (error, opened) => {
          if (error) return reject(error);
          // Listened to at once: a short command's end may have come with its beginning.
          opened.on("exit", (status: number | null) => {
            code = status;
          });
          opened.stderr.on("data", (part: Buffer) => {
            stderr += part.toString();
          });
          // A command that wants no more of its input ends, and says why.
          if (from)
            void pipeline(Readable.from(pieces(from)), opened, { end: false }).then(
              () => opened.end(),
              () => undefined,
            );
          else opened.end();
          resolve(opened);
        },
      );
    }).catch((error) => {
      throw failed(reason(error));
    });
    const closed = once(channel, "close");
    closed.catch(() => undefined);
    try {
      for await (const line of createInterface({ input: channel, signal: until }))
        if (!to.write(`${redacted(session, line)}\n`)) await once(to, "drain");
      if (until?.aborted) return;
      await closed;
    } finally {
      channel.close();
    }
    if (code !== 0) throw failed(stderr);
  };

/** The line that runs a script as root for at most so many seconds. Bash would else read a start-up file, which may print. */
const asRoot = (session: Session, seconds: number, script: string): string =>
  sh`${[...become(session), "timeout", String(seconds), "/bin/bash", "--norc", "-euo", "pipefail", "-c", script]}`;

/** Runs a script to its end. */
async function runOnce(ssh: NodeSSH, line: string, stdin: string, seconds: number): Promise<Outcome> {
  // `timeout` ends what hangs on the guest, but not what waits there for a disk that does not answer.
  let hangs = false;
  const late = setTimeout(
    () => {
      hangs = true;
      abandon(ssh);
    },
    (seconds + graceSeconds) * 1000,
  );
  const outcome = await ssh
    .execCommand(line, { stdin, noTrim: true })
    .catch((error) => ({ code: null, stdout: "", stderr: reason(error) }))
    .finally(() => clearTimeout(late));
  return hangs ? { ...outcome, stderr: `${outcome.stderr}\n${lateWords(seconds)}` } : outcome;
}

const lateWords = (seconds: number): string => `it did not end within ${seconds} s`;

/** Asks commands that keep running, one question after another. One that has ended, or is old, is started again. */
function dialoguesOver(ssh: NodeSSH, session: Session): (command: string, line: string) => Promise<Outcome> {
  const kept = new Map<string, Dialogue>();
  let last: Promise<unknown> = Promise.resolve();
  const ask = (command: string, line: string) => {
    let dialogue = kept.get(command);
    if (dialogue && Date.now() - dialogue.began > keptSeconds * 1000) dialogue.end();
    if (!dialogue || dialogue.hasEnded) dialogue = new Dialogue(ssh, asRoot(session, runSeconds, command));
    kept.set(command, dialogue);
    return dialogue.ask(line, lookSeconds);
  };
  return (command, line) => {
    const outcome = last.then(() => ask(command, line));
    last = outcome;
    return outcome;
  };
}

export function guestOver(ssh: NodeSSH, name: string, session: Session): Guest {
  const redact = (text: string) => redacted(session, text);
  const outputOf = ({ code, stdout, stderr }: Outcome, shown: string, seconds: number) => {
    const why = code === tooLate ? `${stderr}\n${lateWords(seconds)}` : stderr;
    if (code === 0) return stdout;
    const error = new CommandFailed(name, redact(shown), code, redact(why));
    if (hasDropped(ssh)) failEnclosingWaits(error);
    throw error;
  };
  const execute = async (seconds: number, command: string, stdin = "", shown = command) =>
    outputOf(await runOnce(ssh, asRoot(session, seconds, onlyWhole(stdin) + command), stdin, seconds), shown, seconds);
  const ask = dialoguesOver(ssh, session);
  const run = (command: string, stdin?: string) =>
    execute(runSeconds, `${onlyUnder(session.run)}\n${command}`, stdin, command);
  return {
    name,
    probe: async (command, stdin = "", { keep } = { keep: false }) =>
      keep ? outputOf(await ask(command, stdin), command, lookSeconds) : execute(lookSeconds, command, stdin),
    run,
    async write(path, content, { mode = "0644", owner = "root:root" } = {}) {
      // A power cut must find the old file or the new one: renamed before its content is on the disk, it would be
      // empty.
      const replace = sh`
new=$(mktemp ${path}.XXXXXX); trap 'rm -f "$new"' EXIT
chmod ${mode} "$new"; cat >"$new"; chown ${owner} "$new"
if cmp -s "$new" ${path} && [ "$(stat -c %a:%U:%G "$new")" = "$(stat -c %a:%U:%G ${path})" ]; then echo same; exit; fi
sync "$new"; mv "$new" ${path}; sync -f ${path}; echo changed`;
      return (await run(replace, content)).trim() === "changed";
    },
    log: session.log,
  };
}
