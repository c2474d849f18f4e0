import * as pulumi from "@pulumi/pulumi";
import { GaleraCluster, type BackupStoreArgs } from "pulumi-openstack-datastores";

const config = new pulumi.Config();

const orders = new GaleraCluster("orders", {
  flavor: config.require("flavor"),
  image: "debian-12",
  network: config.require("network"),
  volume: { size: config.requireNumber("volumeSize"), keep: config.requireBoolean("keepVolumes") },
  allowedCidrs: config.requireObject<string[]>("allowedCidrs"),
  databases: { shop: {} },
  users: {
    migrations: { access: { shop: "owner" } },
    web: { access: { shop: "write" } },
    reports: { access: { shop: "read" } },
  },
  endpoint: { names: ["orders.example.org"] },
  metrics: { allowedCidrs: config.requireObject<string[]>("prometheusCidrs") },
  backup: {
    to: config.requireSecretObject<BackupStoreArgs>("backupStore"),
    password: config.requireSecret("backupPassword"),
  },
  modules: {
    journal: {
      files: { "/etc/systemd/journald.conf.d/size.conf": { content: "[Journal]\nSystemMaxUse=500M\n" } },
      script: "systemctl restart systemd-journald",
    },
  },
  systemUpgradeTrigger: config.get("patchLevel"),
  deletionProtection: config.requireBoolean("deletionProtection"),
});

export const { endpoint, users, caCertificate, scrapeConfig } = orders;
