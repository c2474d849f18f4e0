import { readFileSync } from "node:fs";
import * as pulumi from "@pulumi/pulumi";
import { VerticaCluster, type RecoveryArgs, type State, type Unsafe } from "pulumi-openstack-datastores";

const config = new pulumi.Config();
const licenseFile = config.get("licenseFile");

const warehouse = new VerticaCluster("warehouse", {
  members: config.getNumber("members") ?? 3,
  without: config.getObject<string[]>("without"),
  version: config.require("version"),
  packages: { deb: config.require("deb") },
  license: licenseFile && readFileSync(licenseFile, "utf8"),
  recovery: config.getObject<RecoveryArgs>("recovery"),
  flavor: config.get("flavor") ?? "m1.small",
  image: config.get("image") ?? "debian-12",
  network: "private",
  volume: { size: 2, keep: false },
  configuration: config.getObject<Record<string, number>>("configuration"),
  memberConfiguration: config.getObject<Record<string, Record<string, number>>>("memberConfiguration"),
  authorities: config.getObject<string[]>("authorities"),
  state: config.get("state") as State | undefined,
  dbadminPassword: config.getSecret("password"),
  allowUnsafe: config.getObject<Unsafe[]>("allowUnsafe"),
  allowedCidrs: [`${config.require("client")}/32`],
  access: { user: "debian", privateKey: readFileSync(config.require("privateKeyFile"), "utf8") },
  deletionProtection: config.getBoolean("deletionProtection"),
});

export const { members, addresses, endpoints, dbadminPassword, caCertificate } = warehouse;
