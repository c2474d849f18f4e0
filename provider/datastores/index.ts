import type { AnyDatastore } from "./datastore";

/** The datastores, each loaded on first use so that a preview does not wait for the code of the others. */
const loaders: Record<string, () => AnyDatastore> = {
  cassandra: () => require("./cassandra").cassandra,
  galera: () => require("./galera").galera,
  mongodb: () => require("./mongodb").mongodb,
  redis: () => require("./redis").redis,
  vertica: () => require("./vertica").vertica,
};

/** Returns the datastore of this name. Its own types are erased, because a status only goes back to its datastore. */
export function datastoreByName(name: string): AnyDatastore {
  if (!Object.hasOwn(loaders, name))
    throw new Error(`unknown datastore ${JSON.stringify(name)}: must be one of ${Object.keys(loaders).join(", ")}`);
  return loaders[name]!();
}
