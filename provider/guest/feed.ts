import type { Readable } from "node:stream";
import { sh } from "./shell";

/**
 * Python program that streams input of any length to a command on the guest, and kills the command if the input is cut
 * short.
 *
 * A dropped connection looks like a normal end of input, and a truncated SQL statement may still be valid. The input is
 * therefore sent in length-prefixed chunks, and an empty chunk marks the real end.
 */
const receiverProgram = `import os, signal, subprocess, sys
command = subprocess.Popen(["/bin/bash", "--norc", "-euo", "pipefail", "-c", sys.argv[1]], stdin=subprocess.PIPE, start_new_session=True)
whole = False
try:
    while not whole:
        length = sys.stdin.buffer.readline()
        if not length.endswith(b"\\n"): break
        whole = length == b"0\\n"
        command.stdin.write(sys.stdin.buffer.read(int(length)))
        command.stdin.flush()
except BrokenPipeError:
    whole = True  # It wants no more, and says why.
if not whole:
    os.killpg(command.pid, signal.SIGKILL)
    sys.exit("received incomplete input")
try: command.stdin.close()
except BrokenPipeError: pass
sys.exit(command.wait())`;

/** Wraps a command so that it reads length-prefixed input, and is killed if that input is truncated. */
export const wrapCommandForChunkedStdin = (command: string): string =>
  sh`exec python3 -c ${receiverProgram} ${command}`;

/** Splits a stream into length-prefixed chunks, followed by an empty chunk that marks the end of the input. */
export async function* toLengthPrefixedChunks(from: Readable): AsyncGenerator<Buffer> {
  for await (const data of from) {
    const chunk = Buffer.from(data as Buffer);
    if (chunk.length > 0) yield Buffer.concat([Buffer.from(`${chunk.length}\n`), chunk]);
  }
  yield Buffer.from("0\n");
}
