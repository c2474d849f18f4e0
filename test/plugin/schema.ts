import { readFileSync } from "node:fs";
import { join } from "node:path";
import manifest from "../../package.json";

export interface Property {
  type?: string;
  description?: string;
  plain?: boolean;
  secret?: boolean;
}
type Properties = Record<string, Property>;

/** The committed schema. `test/components/types.test.ts` checks that it matches the types. */
export const schema = JSON.parse(readFileSync(join(__dirname, "../../plugin/schema.json"), "utf8")) as {
  resources: Record<string, { inputProperties: Properties; properties: Properties }>;
  types: Record<string, { properties?: Properties }>;
};

export const tokenOf = (name: string): string => `${manifest.name}:index:${name}`;

const ownArguments: Record<string, object> = {
  CassandraCluster: { members: 3 },
  GaleraCluster: { members: 3, vendor: "mariadb" },
  MongoDbCluster: { shards: 1 },
  MongoDbReplicaSet: { members: 3 },
  RedisCluster: { shards: 3, vendor: "redis" },
  VerticaCluster: { members: 3, version: "24.4.0-0", packages: { deb: "https://packages.example.org/vertica.deb" } },
};

/** Returns the arguments of a small cluster. The network is given by id, so that a preview needs no cloud. */
export const minimalArguments = (component: string, privateKey: string): object => ({
  ...ownArguments[component],
  flavor: "m1.small",
  image: "debian-12",
  network: "5b6e1a52-8a3f-4f0d-9c55-0d8c0f9a1c2e",
  volume: { size: 10 },
  access: { user: "debian", privateKey },
});
