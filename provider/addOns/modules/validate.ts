import { posix } from "node:path";
import type { AddOnArguments } from "../../document/addOns";

/** The paths that this package, the databases or the kernel own. */
const ownedPaths = [
  /^\/(proc|sys|dev|run|var\/run|var\/lib\/datastore|var\/cache\/datastores|opt\/vertica\/config)(\/|$)/,
  /^\/(etc|usr\/local\/lib)\/datastores(\/|$)/,
  /^\/etc\/(mysql|redis|valkey|cassandra|keepalived|mongod\.conf|fstab|hosts)(\/|$)/,
  /^\/etc\/(systemd|apt|cloud|needrestart|sysctl\.d|udev|security|chrony|tmpfiles\.d)\/.*datastore/,
  /^\/etc\/systemd\/system\/(mariadb|mysql|redis-server|valkey-server|mongod|mongos|cassandra|verticad)\.service$/,
  /^\/etc\/ssh\/ssh_host_|\/\.ssh\/authorized_keys$/,
];

/** Returns why a module cannot have a file at this path, or undefined. */
export function checkModulePath(path: string): string | undefined {
  if (!/^\/\P{Cc}*[^/\p{Cc}]$/u.test(path) || posix.normalize(path) !== path)
    return `must have absolute paths without \`..\`, and ${JSON.stringify(path)} is none`;
  if (!ownedPaths.some((pattern) => pattern.test(path))) return undefined;
  return `cannot have ${path}, because this package manages that path. Choose another, or set the database's options in \`configuration\``;
}

/** Checks the modules' names and paths. The argument must match its schema. */
export function checkModules({ modules = {} }: AddOnArguments): { property: string; reason: string }[] {
  const entries = Object.entries(modules);
  return entries.flatMap(([name, { files = {}, members }], index) => {
    const isShared = (path: string) =>
      entries
        .slice(0, index)
        .filter(([, other]) => !members || !other.members || other.members.some((each) => members.includes(each)))
        .some(([, other]) => Object.hasOwn(other.files ?? {}, path));
    const reasons = [
      !/^[a-z0-9][\w-]{0,63}$/i.test(name) && "must have a name of letters, digits, dashes and underscores",
      ...Object.keys(files).map(
        (path) => checkModulePath(path) ?? (isShared(path) && `cannot have ${path}, because another module has it`),
      ),
    ];
    return reasons.flatMap((reason) => (reason ? [{ property: `modules.${name}`, reason }] : []));
  });
}
