import * as pulumi from "@pulumi/pulumi";
import { GaleraCluster, type BackupStoreArgs } from "pulumi-openstack-datastores";

/** Defaults are in Pulumi.yaml. */
const config = new pulumi.Config();

// Backups are off until you set `backupStore`. See docs/backups.md.
const to = config.getSecretObject<BackupStoreArgs>("backupStore");
const store = to && { to, password: config.requireSecret("backupPassword") };
const source = config.get("restoreCluster");

const orders = new GaleraCluster("orders", {
  members: config.requireNumber("members"),
  vendor: "mariadb",
  flavor: config.require("flavor"),
  image: config.require("image"),
  network: config.require("network"),
  volume: { size: config.requireNumber("volumeSize"), keep: config.requireBoolean("keepVolumes") },
  allowedCidrs: config.requireObject<string[]>("allowedCidrs"),
  // An SSH key is generated unless you set `privateKey`.
  access: { user: config.require("user"), privateKey: config.getSecret("privateKey") },
  backup: store,
  restoreFrom: source === undefined ? undefined : { ...store!, cluster: source, at: config.get("restoreAt") },
  deletionProtection: config.requireBoolean("deletionProtection"),
});

export const { members, addresses, endpoints, connectionStrings, rootPassword, plan, status, topology, caCertificate } =
  orders;
