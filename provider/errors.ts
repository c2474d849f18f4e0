/** The error for a change that is refused because it would lose data or quorum, or is not possible yet. */
export class Refused extends Error {
  override name = "Refused";
  constructor(
    readonly rule: string,
    observed: string,
    wayForward: string,
  ) {
    super(`refused: ${rule}. Seen: ${observed}. Way forward: ${wayForward}.`);
  }
}

/**
 * The error for a shell command that failed on a member's server. The `stderr` property has the full error output. The
 * message has only the last lines, which usually hold the cause.
 */
export class CommandFailed extends Error {
  override name = "CommandFailed";
  constructor(
    guest: string,
    command: string,
    readonly code: number | null,
    readonly stderr: string,
  ) {
    const lastLines = stderr.trim().split("\n").slice(-4).join(" | ") || "no error output";
    const outcome = code === null ? "the connection was lost" : `exit code ${code}`;
    const diskFullAdvice = stderr.includes("No space left on device")
      ? `. Way forward: free up disk space on ${guest} (\`df -h\` shows which disk is full), then run \`pulumi up\` again`
      : "";
    super(
      `${guest}: \`${command.trim().split("\n")[0]!.slice(0, 120)}\` failed (${outcome}): ${lastLines}${diskFullAdvice}`,
    );
  }
}

/** Checks whether a command failed because its connection dropped. The run must then reconnect and plan again. */
export const isConnectionLost = (error: unknown): boolean => error instanceof CommandFailed && error.code === null;

/** The error for an SSH server whose host key is not one of the expected keys. */
export class WrongHostKey extends Error {
  override name = "WrongHostKey";
}

/** The error for a wait that reached its deadline. */
export class TimedOut extends Error {
  override name = "TimedOut";
  constructor(
    description: string,
    seconds: number,
    readonly saw: string,
  ) {
    super(`waited ${seconds} s for ${description}; last seen: ${saw}`);
  }
}

/**
 * The error for a plan step that failed on a member. Earlier steps have finished, and later steps have not started. If
 * the step timed out, the cause is unknown, so the message advises reading the systemd journal.
 */
export class StepFailed extends Error {
  override name = "StepFailed";
  constructor(
    step: string,
    member: string,
    override readonly cause: unknown,
  ) {
    super(
      `${step} ${member}: ${errorMessage(cause)}${cause instanceof TimedOut ? ". Way forward: read `sudo journalctl -e` on the members named here, then run `pulumi up` again" : ""}`,
    );
  }
}

export const errorMessage = (error: unknown): string => (error instanceof Error ? error.message : String(error));
