import { isUnknown } from "../document/unknowns";

/** The comment on each key that this package authorizes. It identifies keys to remove once they are no longer used. */
const ours = "pulumi-openstack-datastores";

/** Returns the base64 part of a public key, without the options before it and the comment after it. */
const blobOf = (text: string): string | undefined =>
  text.trimStart().startsWith("#") ? undefined : /(?:^|\s)(AAAA[\w+/]+=*)(?=\s|$)/.exec(text)?.[1];

export const isSameKey = (some: string, other: string): boolean =>
  blobOf(some) !== undefined && blobOf(some) === blobOf(other);

/** Checks whether a line authorizes the key unconditionally, that is, without options before it. */
const letsIn = (line: string, key: string): boolean => isSameKey(line, key) && /^\s*(ssh|ecdsa|sk)-/.test(line);

const linesOf = (file: string): string[] =>
  file.split("\n").filter((line, index, all) => line !== "" || index < all.length - 1);
const fileOf = (lines: string[]): string => lines.map((line) => `${line}\n`).join("");

/** Returns the contents of an `authorized_keys` file with `key` added, unless it is already authorized. */
export function admitting(file: string, key: string): string {
  const lines = linesOf(file);
  if (lines.some((line) => letsIn(line, key))) return file;
  const [type, blob] = key.trim().split(/\s+/);
  return fileOf([...lines, `${type} ${blob} ${ours}`]);
}

/**
 * Returns the contents of an `authorized_keys` file without the previous keys and any other stale keys that this
 * package added. Keys added by others stay. Throws if the current key is not authorized, because that would lock the
 * provider out.
 */
export function dismissing(file: string, former: string[], present: string): string {
  const lines = linesOf(file);
  if (!lines.some((line) => letsIn(line, present)))
    throw new Error(
      "cannot remove the previous SSH key, because the new key is missing from `authorized_keys`. Run `pulumi up` again to add it",
    );
  const goes = (line: string) =>
    !isSameKey(line, present) &&
    blobOf(line) !== undefined &&
    (former.some((key) => isSameKey(line, key)) || line.endsWith(` ${ours}`));
  return lines.some(goes) ? fileOf(lines.filter((line) => !goes(line))) : file;
}

interface Known {
  access: { privateKey: string };
  formerKeys?: string[];
}

/** Returns the private keys of earlier runs that members may still accept, because their removal is not confirmed. */
export const formerKeys = (present: string, olds?: Known): string[] =>
  olds ? [...new Set([olds.access.privateKey, ...(olds.formerKeys ?? [])])].filter((key) => key !== present) : [];

/** Checks whether the SSH key is changing, or an earlier change is unfinished. An unknown key counts as unchanged. */
export const changesKey = (
  olds: { servers: Record<string, unknown>; formerKeys?: string[] },
  { servers }: { servers: Record<string, unknown> },
): boolean =>
  (olds.formerKeys ?? []).length > 0 ||
  ([olds.servers, servers].every((each) => typeof each.publicKey === "string" && !isUnknown(each.publicKey)) &&
    !isSameKey(olds.servers.publicKey as string, servers.publicKey as string));

/** Returns the plan line for authorizing the new key, which comes before all other steps. */
export const admission = (members: string[]): string => `admit ${members.join(" ")} (new key)`;
/**
 * Returns the plan line for revoking the previous key. That step comes last, so that either key works after an
 * interrupted run.
 */
export const dismissal = (members: string[]): string => `dismiss ${members.join(" ")} (previous key)`;
