import type { Options } from "../options";

const of = (container: string, commands: string[]): string[] => commands.map((command) => `+${container}|${command}`);

/**
 * The client permissions that earlier versions of this package set. An existing cluster keeps them until its next
 * change.
 */
const former = [
  "~*",
  "&*",
  "+@all",
  "-@dangerous",
  "-@admin",
  "+info",
  ...of("cluster", ["info", "keyslot", "myid", "nodes", "shards", "slots", "countkeysinslot", "getkeysinslot"]),
];

/**
 * The default client permissions: all commands on keys, and read-only commands about servers and clients. Commands that
 * stop, reconfigure or flush the cluster, or reveal its secrets, are excluded. `CONFIG GET` would reveal the
 * replication password, and no ACL rule can hide a single setting. Slow commands such as `KEYS` are allowed, because
 * other permitted commands can block a server just as long.
 */
const usual = [
  ...former,
  "+keys",
  "+sort",
  "+sort_ro",
  "+role",
  "+lastsave",
  ...of("client", ["list", "unblock"]),
  ...of("cluster", ["replicas", "slaves"]),
  ...of("slowlog", ["get", "len"]),
  ...of("latency", ["histogram", "history", "latest"]),
];

type Asked = Pick<Options, "clientCommands">;

/** Returns the ACL rules for the commands that `clientCommands` allows or refuses. */
const own = ({ clientCommands: { allow = [], refuse = [] } = {} }: Asked): string[] => [
  ...allow.map((command) => `+${command}`),
  ...refuse.map((command) => `-${command.toLowerCase()}`),
];

/** Returns the permissions of the client user, in the format of `ACL SETUSER`. */
export const rightsOf = (options: Asked): string => [...usual, ...own(options)].join(" ");

/**
 * Returns every set of client permissions that counts as up to date. The legacy set counts if `clientCommands` is not
 * given.
 */
export const rightsAsWanted = (options: Asked): string[] =>
  options.clientCommands === undefined ? [rightsOf(options), former.join(" ")] : [rightsOf(options)];

/** Describes a change of `clientCommands` for a step's note. Returns undefined if there is none. */
export function rightsChange(was: Asked, wanted: Asked): string | undefined {
  if (JSON.stringify(was.clientCommands) === JSON.stringify(wanted.clientCommands)) return undefined;
  return `client commands: ${own(wanted).join(" ") || "defaults"}`;
}
