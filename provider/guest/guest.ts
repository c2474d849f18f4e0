/** A server that the provider configures. The rest of the provider accesses machines only through this interface. */
export interface Guest {
  readonly name: string;
  /**
   * Runs a read-only command as root and returns its standard output. Pass secrets in `stdin`.
   *
   * Set `keep` to reuse one process across calls, for a command that is slow to start. `stdin` must then be a single
   * line, and the command must reply with a single line.
   */
  probe(command: string, stdin?: string, options?: { keep: boolean }): Promise<string>;
  /**
   * Runs a mutating command as root and returns its standard output. The guest rejects the command unless this run
   * holds the lease. Pass secrets in `stdin`, never in the command.
   */
  run(command: string, stdin?: string): Promise<string>;
  /** Replaces a file atomically. Returns false if it already had this content, owner and mode. */
  write(path: string, content: string, file?: { mode?: string; owner?: string }): Promise<boolean>;
  /** Logs a progress line, prefixed with the member's name. */
  log(line: string): void;
}
