import { readFileSync } from "node:fs";
import * as pulumi from "@pulumi/pulumi";
import { CassandraCluster, Unsafe, type State } from "pulumi-openstack-datastores";

const config = new pulumi.Config();

const events = new CassandraCluster("events", {
  members: config.getNumber("members") ?? 3,
  without: config.getObject<string[]>("without"),
  replace: config.getObject<string[]>("replace"),
  forget: config.getObject<string[]>("forget"),
  flavor: config.get("flavor") ?? "m1.small",
  image: config.get("image") ?? "debian-12",
  version: config.get("version"),
  network: "private",
  volume: { size: config.getNumber("volumeSize") ?? 2, type: config.get("volumeType"), keep: false },
  availabilityZones: config.getObject<string[]>("zones") ?? ["az1", "az2", "az3"],
  heap: config.get("heap") ?? "400M",
  configuration: config.getObject<Record<string, string>>("configuration"),
  packages: { source: config.require("source"), key: readFileSync(config.require("keyFile"), "utf8") },
  authorities: config.getObject<string[]>("authorities"),
  restartTrigger: config.get("restartTrigger"),
  upgradeTrigger: config.get("upgradeTrigger"),
  state: config.get("state") as State | undefined,
  password: config.get("password"),
  allowUnsafe: [Unsafe.UnevenRacks, Unsafe.UnderThreeMembers],
  allowedCidrs: [`${config.require("client")}/32`],
  access: { user: "debian", privateKey: readFileSync(config.require("privateKeyFile"), "utf8") },
  deletionProtection: config.getBoolean("deletionProtection"),
});

export const { members, addresses, endpoints, password, plan, status, topology, zones, dataCenter, caCertificate } =
  events;
