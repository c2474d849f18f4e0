import type { Options } from "../options";

const of = (container: string, commands: string[]): string[] => commands.map((command) => `+${container}|${command}`);

/** What clients may do of a cluster that an earlier version made, until something else about it changes. */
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
 * What clients may do: all that is about their keys, and to ask how the servers and their clients are. Nothing that
 * stops, reshapes or empties the cluster, or tells its secrets: `CONFIG GET` tells the word by which members follow
 * each other, and no rule lets it tell all but that. What is slow, as `KEYS` is, holds a server up no more than other
 * commands do.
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

/** The commands that are allowed or refused beside the usual ones, as rules. */
const own = ({ clientCommands: { allow = [], refuse = [] } = {} }: Asked): string[] => [
  ...allow.map((command) => `+${command}`),
  ...refuse.map((command) => `-${command.toLowerCase()}`),
];

/** The rules of the user of clients, as `ACL SETUSER` takes them. */
export const rightsOf = (options: Asked): string => [...usual, ...own(options)].join(" ");

/** All rules with which the user of clients is as wanted: who asks for nothing keeps what there is. */
export const rightsAsWanted = (options: Asked): string[] =>
  options.clientCommands === undefined ? [rightsOf(options), former.join(" ")] : [rightsOf(options)];

/** What becomes of clients' commands, in words; undefined where they stay. */
export function rightsChange(was: Asked, wanted: Asked): string | undefined {
  if (JSON.stringify(was.clientCommands) === JSON.stringify(wanted.clientCommands)) return undefined;
  return `commands of clients: ${own(wanted).join(" ") || "the usual ones"}`;
}
