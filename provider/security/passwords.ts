import { isDeepStrictEqual } from "node:util";
import type { Inputs } from "../document/inputs";
import { hasUnknown } from "../document/unknowns";

export type Passwords = Pick<Inputs, "rootPassword" | "formerPasswords">;

/** Returns all valid passwords, with the current one first. */
export const acceptedPasswordsOf = ({
  rootPassword,
  formerPasswords = [],
}: Passwords): [present: string, ...former: string[]] => [rootPassword, ...formerPasswords];

/**
 * Describes a password change without revealing any password, or returns undefined if nothing changes. If
 * `rootPassword` is omitted, the current password stays.
 */
export function describePasswordChange(
  previous: Passwords,
  { rootPassword = previous.rootPassword, formerPasswords }: Partial<Passwords>,
): string | undefined {
  const [olds, news] = [acceptedPasswordsOf(previous), acceptedPasswordsOf({ rootPassword, formerPasswords })];
  if (isDeepStrictEqual(olds, news)) return undefined;
  if (hasUnknown(news)) return "password may change";
  const revoked = olds.filter((password) => !news.includes(password)).length;
  const former = news.length - 1;
  const clauses = [
    olds[0] !== news[0] && "new password",
    revoked > 0 && `${revoked} former ${revoked === 1 ? "password" : "passwords"} revoked`,
    former > 0 && `${former} former ${former === 1 ? "password" : "passwords"} still valid`,
  ];
  return clauses.filter(Boolean).join(", ");
}
