import type { SshAccess } from "../document/inputs";

/** Settings shared by all SSH connections of a run. */
export interface SshSessionSettings {
  /** The ID of this run's lease (a lock with a timeout). A guest accepts changes only from the lease holder. */
  run: string;
  /** Connection timeout. The default is long enough for a server to boot. */
  seconds?: number;
  access: SshAccess;
  /**
   * Previous private keys, tried if a guest rejects the current key. After an interrupted key rotation, some guests
   * still accept only a previous key.
   */
  former?: string[];
  /** Strings that must be redacted from every message. */
  secrets: string[];
  log: (line: string) => void;
}

/** Returns the prefix that runs a command as root, which is empty if the login user is root. */
export const sudoPrefix = ({ access }: SshSessionSettings): string[] => (access.user === "root" ? [] : ["sudo", "-n"]);

/** Minimum length for one line of a secret to be redacted by itself. Shorter lines would match unrelated text. */
const minRedactedLineLength = 8;

/**
 * Replaces the session's secrets in a string. Each line of a multi-line secret is also redacted by itself, because
 * output that is streamed line by line never contains the whole secret.
 */
export function redactSecrets({ secrets }: SshSessionSettings, text: string): string {
  const lines = secrets
    .flatMap((secret) => secret.split(/\s*\n/))
    .filter(({ length }) => length >= minRedactedLineLength);
  return [...secrets, ...lines].reduce((clean, secret) => clean.replaceAll(secret, "[secret]"), text);
}
