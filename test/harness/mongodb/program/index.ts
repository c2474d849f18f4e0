import { readFileSync } from "node:fs";
import * as pulumi from "@pulumi/pulumi";
import {
  MongoDbCluster,
  type MongoDbConfigurationArgs,
  type PackagesArgs,
  type RecoveryArgs,
  type State,
} from "pulumi-openstack-datastores";

const config = new pulumi.Config();
const configuration = config.getObject<MongoDbConfigurationArgs>("configuration");
/** The diagnostic data of all members together would take a sixth of a core from the tests. */
const thrifty = { "setParameter.diagnosticDataCollectionEnabled": false };

const catalog = new MongoDbCluster("catalog", {
  shards: config.getNumber("shards") ?? 1,
  membersPerShard: config.getNumber("membersPerShard"),
  routers: config.getNumber("routers") ?? 1,
  without: config.getObject<string[]>("without"),
  forget: config.getObject<string[]>("forget"),
  recovery: config.getObject<RecoveryArgs>("recovery"),
  version: config.get("version"),
  flavor: config.get("flavor") ?? "m1.small",
  flavors: { config: "m1.small", router: "m1.small" },
  image: config.get("image") ?? "debian-12",
  network: "private",
  volume: { size: 8, keep: false },
  volumes: { config: { size: config.getNumber("configVolumeSize") ?? 2 } },
  configuration: {
    // By default, moving a collection takes at least five minutes.
    config: { ...thrifty, "setParameter.reshardingMinimumOperationDurationMillis": 3000, ...configuration?.config },
    shard: { ...thrifty, ...configuration?.shard },
    router: { ...thrifty, ...configuration?.router },
  },
  packages: config.getObject<PackagesArgs>("packages"),
  authorities: config.getObject<string[]>("authorities"),
  state: config.get("state") as State | undefined,
  password: config.get("password"),
  allowedCidrs: [`${config.require("client")}/32`],
  access: { user: "debian", privateKey: readFileSync(config.require("privateKeyFile"), "utf8") },
  deletionProtection: config.getBoolean("deletionProtection"),
});

export const { members, addresses, endpoints, connectionString, password, caCertificate, roles, shards } = catalog;
