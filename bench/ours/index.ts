import * as pulumi from "@pulumi/pulumi";
import { GaleraCluster, type BackupStoreArgs, type Tuning } from "pulumi-openstack-datastores";

const config = new pulumi.Config();

const store = config.getSecretObject<BackupStoreArgs>("backupStore");
const features = store && {
  databases: { shop: {} },
  users: { web: { access: { shop: "write" as const } }, reports: { access: { shop: "read" as const } } },
  endpoint: {},
  metrics: { allowedCidrs: ["198.18.0.0/15"] },
  backup: { to: store, password: "the password of a benchmark", final: false },
};

const clusters = Array.from(
  { length: config.requireNumber("clusters") },
  (_, index) =>
    new GaleraCluster(`shop${index + 1}`, {
      members: config.requireNumber("members"),
      vendor: "mariadb",
      flavor: "m1.small",
      image: "debian-12",
      network: "private",
      volume: { size: config.getNumber("volumeSize") ?? 1, keep: false },
      tuning: config.get<Tuning>("tuning"),
      configuration: config.getObject<Record<string, string>>("configuration"),
      access: { user: "debian", privateKey: config.requireSecret("privateKey") },
      deletionProtection: false,
      ...features,
    }),
);

export const addresses = clusters.map((each) => each.addresses);
