import type { AnyDatastore } from "./datastore";
import { withAddOns } from "./withAddOns";
import { withBackups } from "./withBackups";

/** A loader for each datastore. Loading is lazy, so that a preview loads only the datastores that it uses. */
const loaders: Record<string, () => AnyDatastore> = {
  cassandra: () => require("./cassandra").cassandra,
  galera: () => require("./galera").galera,
  mongodb: () => require("./mongodb").mongodb,
  "mongodb-replica-set": () => require("./mongodb").mongodbReplicaSet,
  redis: () => require("./redis").redis,
  vertica: () => require("./vertica").vertica,
};

const loaded = new Map<string, AnyDatastore>();

/** Loads and returns the datastore with this name, such as `galera`. Throws if the name is unknown. */
export function datastoreByName(name: string): AnyDatastore {
  if (!Object.hasOwn(loaders, name))
    throw new Error(`unknown datastore ${JSON.stringify(name)}: must be one of ${Object.keys(loaders).join(", ")}`);
  if (!loaded.has(name)) loaded.set(name, withAddOns(name, withBackups(name, loaders[name]!())));
  return loaded.get(name)!;
}
