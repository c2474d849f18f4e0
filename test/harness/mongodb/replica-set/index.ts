import { readFileSync } from "node:fs";
import * as pulumi from "@pulumi/pulumi";
import { MongoDbReplicaSet, type PackagesArgs } from "pulumi-openstack-datastores";

const config = new pulumi.Config();

const catalog = new MongoDbReplicaSet("catalog", {
  members: config.getNumber("members"),
  version: config.get("version"),
  flavor: "m1.small",
  image: "debian-12",
  network: "private",
  volume: { size: 8, keep: false },
  configuration: config.getObject("configuration"),
  packages: config.getObject<PackagesArgs>("packages"),
  allowedCidrs: [`${config.require("client")}/32`],
  access: { user: "debian", privateKey: readFileSync(config.require("privateKeyFile"), "utf8") },
  deletionProtection: config.getBoolean("deletionProtection"),
});

export const { members, addresses, endpoints, connectionString, password, caCertificate } = catalog;
