import type { Access } from "../document/inputs";

/** What holds for all connections of a run. */
export interface Session {
  /** Names the run that may change guests; see lease.ts. */
  run: string;
  /** How long to dial, when not as long as a server may take to boot. */
  seconds?: number;
  access: Access;
  /** Private keys that are tried where the present one is not let in: a run that was cut may not have come to that. */
  former?: string[];
  /** Strings that may appear in no message. */
  secrets: string[];
  log: (line: string) => void;
}

/** The words before a command that make it run as root. */
export const become = ({ access }: Session): string[] => (access.user === "root" ? [] : ["sudo", "-n"]);

/** The least length of a secret's line that is taken out of texts: shorter ones stand in other texts by chance. */
const leastLength = 8;

/**
 * A text without the session's secrets. Each line of a secret of several lines is taken out by itself too, for a text
 * that comes line by line never has the whole secret in it.
 */
export function redacted({ secrets }: Session, text: string): string {
  const lines = secrets.flatMap((secret) => secret.split(/\s*\n/)).filter(({ length }) => length >= leastLength);
  return [...secrets, ...lines].reduce((clean, secret) => clean.replaceAll(secret, "[secret]"), text);
}
