import { isUnknown } from "../document/unknowns";

/** The comment on each line that this package adds to `authorized_keys`. It identifies stale keys for removal. */
const managedKeyComment = "pulumi-openstack-datastores";

/** Returns the base64 part of a public key, without the options before it and the comment after it. */
const blobOf = (text: string): string | undefined =>
  text.trimStart().startsWith("#") ? undefined : /(?:^|\s)(AAAA[\w+/]+=*)(?=\s|$)/.exec(text)?.[1];

export const isSamePublicKey = (one: string, other: string): boolean =>
  blobOf(one) !== undefined && blobOf(one) === blobOf(other);

/** Checks whether a line authorizes the key unconditionally, that is, without options before it. */
const authorizes = (line: string, key: string): boolean =>
  isSamePublicKey(line, key) && /^\s*(ssh|ecdsa|sk)-/.test(line);

const splitLines = (file: string): string[] =>
  file.split("\n").filter((line, index, all) => line !== "" || index < all.length - 1);
const joinLines = (lines: string[]): string => lines.map((line) => `${line}\n`).join("");

/** Returns the contents of an `authorized_keys` file with `key` added, unless it is already authorized. */
export function withAuthorizedKey(file: string, key: string): string {
  const lines = splitLines(file);
  if (lines.some((line) => authorizes(line, key))) return file;
  const [type, blob] = key.trim().split(/\s+/);
  return joinLines([...lines, `${type} ${blob} ${managedKeyComment}`]);
}

/**
 * Returns the contents of an `authorized_keys` file without the previous keys and any other stale keys that this
 * package added. Keys added by others stay. Throws if the current key is not authorized, because that would lock the
 * provider out.
 */
export function withoutPreviousKeys(file: string, previousKeys: string[], currentKey: string): string {
  const lines = splitLines(file);
  if (!lines.some((line) => authorizes(line, currentKey)))
    throw new Error(
      "cannot remove the previous SSH key, because the new key is missing from `authorized_keys`. Run `pulumi up` again to add it",
    );
  const shouldRemove = (line: string) =>
    !isSamePublicKey(line, currentKey) &&
    blobOf(line) !== undefined &&
    (previousKeys.some((key) => isSamePublicKey(line, key)) || line.endsWith(` ${managedKeyComment}`));
  return lines.some(shouldRemove) ? joinLines(lines.filter((line) => !shouldRemove(line))) : file;
}

interface StoredKeys {
  access: { privateKey: string };
  formerKeys?: string[];
}

/**
 * Returns the SSH private keys of earlier runs, other than the current key. Members may still accept these keys,
 * because no run has finished revoking them.
 */
export const previousPrivateKeys = (currentKey: string, olds?: StoredKeys): string[] =>
  olds ? [...new Set([olds.access.privateKey, ...(olds.formerKeys ?? [])])].filter((key) => key !== currentKey) : [];

/**
 * Checks whether the SSH key is changing, or an earlier key rotation is unfinished. A key whose value is unknown in a
 * preview counts as unchanged.
 */
export const isSshKeyChanging = (
  olds: { servers: Record<string, unknown>; formerKeys?: string[] },
  { servers }: { servers: Record<string, unknown> },
): boolean =>
  (olds.formerKeys ?? []).length > 0 ||
  ([olds.servers, servers].every((each) => typeof each.publicKey === "string" && !isUnknown(each.publicKey)) &&
    !isSamePublicKey(olds.servers.publicKey as string, servers.publicKey as string));

/** Returns the plan line for the `admit` step, which authorizes a new SSH key before all other steps. */
export const describeAuthorizeKeyStep = (members: string[]): string => `admit ${members.join(" ")} (new key)`;
/**
 * Returns the plan line for the `dismiss` step, which revokes the previous SSH key. That step comes last, so that the
 * previous key still works if the run is interrupted.
 */
export const describeRevokeKeyStep = (members: string[]): string => `dismiss ${members.join(" ")} (previous key)`;
