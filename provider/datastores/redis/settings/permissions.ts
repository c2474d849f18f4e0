import type { Options } from "../options";

const allowSubcommands = (container: string, commands: string[]): string[] =>
  commands.map((command) => `+${container}|${command}`);

/**
 * The client permissions that earlier versions of this package set. An existing cluster keeps them until its next
 * change.
 */
const legacyPermissions = [
  "~*",
  "&*",
  "+@all",
  "-@dangerous",
  "-@admin",
  "+info",
  ...allowSubcommands("cluster", [
    "info",
    "keyslot",
    "myid",
    "nodes",
    "shards",
    "slots",
    "countkeysinslot",
    "getkeysinslot",
  ]),
];

/**
 * The default client permissions: all commands on keys, and read-only commands about servers and clients. Commands that
 * stop, reconfigure or flush the cluster, or reveal its secrets, are excluded. `CONFIG GET` would reveal the
 * replication password, and no ACL rule can hide a single setting. Slow commands such as `KEYS` are allowed, because
 * other permitted commands can block a server just as long.
 */
const defaultPermissions = [
  ...legacyPermissions,
  "+keys",
  "+sort",
  "+sort_ro",
  "+role",
  "+lastsave",
  ...allowSubcommands("client", ["list", "unblock"]),
  ...allowSubcommands("cluster", ["replicas", "slaves"]),
  ...allowSubcommands("slowlog", ["get", "len"]),
  ...allowSubcommands("latency", ["histogram", "history", "latest"]),
];

type ClientOptions = Pick<Options, "clientCommands">;

/** Returns the ACL rules for the commands that `clientCommands` allows or refuses. */
const customPermissions = ({ clientCommands: { allow = [], refuse = [] } = {} }: ClientOptions): string[] => [
  ...allow.map((command) => `+${command}`),
  ...refuse.map((command) => `-${command.toLowerCase()}`),
];

/** Returns the permissions of the client user, in the format of `ACL SETUSER`. */
export const clientPermissions = (options: ClientOptions): string =>
  [...defaultPermissions, ...customPermissions(options)].join(" ");

/**
 * Returns every set of client permissions that counts as up to date. The legacy set counts if `clientCommands` is not
 * given.
 */
export const acceptedClientPermissions = (options: ClientOptions): string[] =>
  options.clientCommands === undefined
    ? [clientPermissions(options), legacyPermissions.join(" ")]
    : [clientPermissions(options)];

/** Describes a change of `clientCommands` for a step's note. Returns undefined if there is none. */
export function describePermissionChange(was: ClientOptions, wanted: ClientOptions): string | undefined {
  if (JSON.stringify(was.clientCommands) === JSON.stringify(wanted.clientCommands)) return undefined;
  return `client commands: ${customPermissions(wanted).join(" ") || "defaults"}`;
}
