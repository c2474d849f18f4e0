import type { AnyDatastore } from "./datastore";
import { cassandra } from "./cassandra";
import { galera } from "./galera";
import { mongodb } from "./mongodb";
import { redis } from "./redis";
import { vertica } from "./vertica";

const all = { cassandra, galera, mongodb, redis, vertica };

/** Only here do the datastores' own types meet: what a datastore saw is given back to that datastore alone. */
export function byName(name: string): AnyDatastore {
  if (!Object.hasOwn(all, name))
    throw new Error(`datastore ${JSON.stringify(name)} is not known; known are ${Object.keys(all).join(", ")}`);
  return all[name as keyof typeof all] as unknown as AnyDatastore;
}
