import * as pulumi from "@pulumi/pulumi";
import { GaleraCluster } from "pulumi-openstack-datastores";

const to = { s3: { endpoint: "https://s3.example.com", bucket: "backups", accessKey: "access-key", secretKey: "secret-key" }, prefix: "team" };

export const { endpoint, users, scrapeConfig, plan, status } = new GaleraCluster("orders", {
  members: 3,
  vendor: "mariadb",
  flavor: "m1.small",
  image: "debian-12",
  network: "5b6e1a52-8a3f-4f0d-9c55-0d8c0f9a1c2e",
  volume: { size: 10 },
  backup: {
    to,
    password: "the backups' password",
    schedule: "03:15",
    keep: { daily: 3, weekly: 2, monthly: 1 },
    pointInTimeDays: 2,
    verify: "daily",
    heartbeat: "https://monitor.example.com/ping",
    final: false,
  },
  databases: { shop: {} },
  users: { web: { access: { shop: "write" } }, reports: { access: { shop: "read" }, password: "the second one", formerPasswords: ["the first one"], adopt: true } },
  dropDatabases: ["legacy"],
  endpoint: { address: "192.0.2.200", names: ["orders.example.org"] },
  subnet: "0d1f3a0e-3f0c-4b4e-8a3c-7d4f1f0e9b11",
  metrics: { allowedCidrs: ["192.0.2.10/32"] },
  modules: { agent: { packages: ["curl"], files: { "/etc/agent.conf": { content: "on", mode: "0600", owner: "root" } }, script: "true", removeScript: "true", members: ["orders-1"] } },
  systemUpgradeTrigger: "2027-01",
  access: { user: "debian", privateKey: new pulumi.Config().requireSecret("privateKey") },
});
