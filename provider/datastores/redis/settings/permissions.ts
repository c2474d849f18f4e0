import type { Options } from "../options";

const allowSubcommands = (container: string, commands: string[]): string[] =>
  commands.map((command) => `+${container}|${command}`);

/**
 * The ACL permissions that earlier versions of this package gave to clients. An existing cluster keeps them until
 * `pulumi up` next changes something in it.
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
 * The default ACL permissions of clients: all commands on keys, and read-only commands about servers and clients.
 *
 * - Commands that stop, reconfigure or flush the cluster, or reveal its secrets, are denied.
 * - `CONFIG GET` is denied, because it would reveal the replication password. No ACL rule can hide a single setting.
 * - Slow commands such as `KEYS` are allowed, because other permitted commands can block a server just as long.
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

/** Returns the permissions of the ACL user that clients log in as, in the format of `ACL SETUSER`. */
export const clientPermissions = (options: ClientOptions): string =>
  [...defaultPermissions, ...customPermissions(options)].join(" ");

/**
 * Returns the client permissions that count as up to date. The first entry is the desired permissions. If the user has
 * not set `clientCommands`, a second entry has the defaults of earlier versions of this package.
 */
export const acceptedClientPermissions = (options: ClientOptions): string[] =>
  options.clientCommands === undefined
    ? [clientPermissions(options), legacyPermissions.join(" ")]
    : [clientPermissions(options)];

/** Describes a change of the `clientCommands` argument for display in a plan. Returns undefined if it is unchanged. */
export function describePermissionChange(was: ClientOptions, wanted: ClientOptions): string | undefined {
  if (JSON.stringify(was.clientCommands) === JSON.stringify(wanted.clientCommands)) return undefined;
  return `client commands: ${customPermissions(wanted).join(" ") || "defaults"}`;
}
