import { createInterface } from "node:readline";
import type { NodeSSH } from "node-ssh";
import type { ClientChannel } from "ssh2";
import { reason } from "../errors";

/** How a command has answered. `code` is 0 while it runs, and null once the connection is lost. */
export interface Outcome {
  code: number | null;
  stdout: string;
  stderr: string;
}

/** The exit code of `timeout` for a command that took too long. */
export const tooLate = 124;

/** A command that runs on a guest, and answers each line of its input with one line. It ends with its connection. */
export class Dialogue {
  readonly began = Date.now();
  hasEnded = false;
  private stderr = "";
  private code: number | null = null;
  private onOutcome: ((outcome: Outcome) => void) | undefined;
  private readonly channel: Promise<ClientChannel | undefined>;

  constructor(ssh: NodeSSH, command: string) {
    this.channel = new Promise<ClientChannel>((resolve, reject) => {
      if (!ssh.connection) throw new Error("not connected");
      ssh.connection.exec(command, (error, channel) => (error ? reject(error) : resolve(this.listenTo(channel))));
    }).catch((error) => {
      this.stderr = reason(error);
      this.end();
      return undefined;
    });
  }

  /** Sends a line and waits for the answer. Ask the next only after that. One that comes too late is never read. */
  ask(line: string, seconds: number): Promise<Outcome> {
    const late = setTimeout(() => {
      this.code = tooLate;
      this.end();
    }, seconds * 1000);
    return new Promise<Outcome>((resolve) => {
      this.onOutcome = resolve;
      void this.channel.then((channel) => channel?.write(line));
    }).finally(() => clearTimeout(late));
  }

  /** Closes the command's input. A question that waits gets no answer. */
  end(): void {
    this.hasEnded = true;
    this.onOutcome?.({ code: this.code, stdout: "", stderr: this.stderr });
    void this.channel.then((channel) => channel?.destroy());
  }

  private listenTo(channel: ClientChannel): ClientChannel {
    channel.stderr.on("data", (part: Buffer) => (this.stderr += part.toString()));
    channel.on("exit", (code: number | null) => (this.code = code));
    channel.on("close", () => this.end());
    createInterface({ input: channel })
      .on("error", () => this.end())
      .on("line", (line) => {
        const waiting = this.onOutcome;
        this.onOutcome = undefined;
        // After a line that nobody has asked for, answers would belong to other questions.
        if (waiting) waiting({ code: 0, stdout: `${line}\n`, stderr: "" });
        else this.end();
      });
    return channel;
  }
}
