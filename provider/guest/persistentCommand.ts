import { createInterface } from "node:readline";
import type { NodeSSH } from "node-ssh";
import type { ClientChannel } from "ssh2";
import { errorMessage } from "../errors";

/**
 * The exit code and output of a remote command. `code` is null if the connection was lost. A `PersistentCommand`
 * replies without exiting, and reports `code` 0 for each reply.
 */
export interface CommandResult {
  code: number | null;
  stdout: string;
  stderr: string;
}

/** The exit code that `timeout` returns when a command times out. */
export const timeoutExitCode = 124;

/**
 * A long-running command on a guest that replies to each input line with one output line. It exits when its connection
 * closes.
 */
export class PersistentCommand {
  readonly startedAt = Date.now();
  hasEnded = false;
  private stderr = "";
  private code: number | null = null;
  private onResult: ((result: CommandResult) => void) | undefined;
  private readonly channel: Promise<ClientChannel | undefined>;

  constructor(ssh: NodeSSH, command: string) {
    this.channel = new Promise<ClientChannel>((resolve, reject) => {
      if (!ssh.connection) throw new Error("not connected");
      ssh.connection.exec(command, (error, channel) => (error ? reject(error) : resolve(this.listenTo(channel))));
    }).catch((error) => {
      this.stderr = errorMessage(error);
      this.end();
      return undefined;
    });
  }

  /**
   * Sends a line and waits for the reply. Requests must not overlap. After a timeout, the command is closed, so a late
   * reply is never read.
   */
  request(line: string, seconds: number): Promise<CommandResult> {
    const timer = setTimeout(() => {
      this.code = timeoutExitCode;
      this.end();
    }, seconds * 1000);
    return new Promise<CommandResult>((resolve) => {
      this.onResult = resolve;
      void this.channel.then((channel) => channel?.write(line));
    }).finally(() => clearTimeout(timer));
  }

  /** Closes the command's input. A pending request resolves with no output. */
  end(): void {
    this.hasEnded = true;
    this.onResult?.({ code: this.code, stdout: "", stderr: this.stderr });
    void this.channel.then((channel) => channel?.destroy());
  }

  private listenTo(channel: ClientChannel): ClientChannel {
    channel.stderr.on("data", (chunk: Buffer) => (this.stderr += chunk.toString()));
    channel.on("exit", (code: number | null) => (this.code = code));
    channel.on("close", () => this.end());
    createInterface({ input: channel })
      .on("error", () => this.end())
      .on("line", (line) => {
        const resolvePending = this.onResult;
        this.onResult = undefined;
        // After an unsolicited line, replies would no longer match their requests.
        if (resolvePending) resolvePending({ code: 0, stdout: `${line}\n`, stderr: "" });
        else this.end();
      });
    return channel;
  }
}
