import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import * as pulumi from "@pulumi/pulumi";
import type { State } from "pulumi-openstack-datastores";
import type * as mongodb from "../../../../components/mongodb";

// The package does not export this class.
const { MongoDbCluster } = createRequire(require.resolve("pulumi-openstack-datastores"))("./mongodb") as typeof mongodb;

const config = new pulumi.Config();

const catalog = new MongoDbCluster("catalog", {
  shards: config.getNumber("shards") ?? 1,
  routers: config.getNumber("routers") ?? 1,
  without: config.getObject<string[]>("without"),
  flavor: "m1.small",
  image: "debian-12",
  network: "private",
  volume: { size: 3, keep: false },
  configuration: config.getObject<mongodb.MongoDbConfigurationArgs>("configuration"),
  packages: config.requireObject<{ source: string; key: string }>("packages"),
  authorities: config.getObject<string[]>("authorities"),
  state: config.get("state") as State | undefined,
  password: config.get("password"),
  allowedCidrs: [`${config.require("client")}/32`],
  access: { user: "debian", privateKey: readFileSync(config.require("privateKeyFile"), "utf8") },
  deletionProtection: config.getBoolean("deletionProtection"),
});

export const { members, addresses, endpoints, connectionString, password, caCertificate, roles, shards } = catalog;
