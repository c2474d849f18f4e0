import { readFileSync } from "node:fs";
import * as pulumi from "@pulumi/pulumi";
import {
  GaleraCluster,
  Locality,
  type BackupArgs,
  type GaleraVendor,
  type PackagesArgs,
  type RolloutArgs,
  type RootVolumeArgs,
  type State,
  type Tuning,
  type Unsafe,
} from "pulumi-openstack-datastores";

const config = new pulumi.Config();
const size = config.getNumber("members") ?? 3;

const orders = new GaleraCluster("orders", {
  members: size,
  allowUnsafe: config.getObject<Unsafe[]>("allowUnsafe"),
  without: config.getObject<string[]>("without"),
  replace: config.getObject<string[]>("replace"),
  forget: config.getObject<string[]>("forget"),
  recovery: config.getObject<{ from: string; evidence: string }>("recovery"),
  vendor: (config.get("vendor") ?? "mariadb") as GaleraVendor,
  version: config.get("version") ?? "10.11",
  packages: config.getObject<PackagesArgs>("packages"),
  flavor: config.get("flavor") ?? "m1.small",
  image: config.get("image") ?? "debian-12",
  network: "private",
  subnet: config.get("subnet"),
  rootVolume: config.getObject<RootVolumeArgs>("rootVolume"),
  tags: config.getObject<string[]>("tags"),
  metadata: config.getObject<Record<string, string>>("metadata"),
  volume: { size: config.getNumber("volumeSize") ?? 1, type: config.get("volumeType"), keep: false },
  availabilityZones: config.getObject<string[]>("availabilityZones") ?? ["az1", "az2", "az2"],
  locality: Locality.AntiAffinity,
  memberOverrides:
    size > 1 ? { "orders-2": { flavor: config.get("secondFlavor") ?? "m1.medium", zone: "az3" } } : undefined,
  configuration: config.getObject<Record<string, string>>("configuration") ?? { max_connections: "321" },
  authorities: config.getObject<string[]>("authorities"),
  gcacheSize: config.get("gcacheSize"),
  restartTrigger: config.get("restartTrigger"),
  upgradeTrigger: config.get("upgradeTrigger"),
  tuning: config.get("tuning") as Tuning | undefined,
  state: config.get("state") as State | undefined,
  rollout: config.getObject<RolloutArgs>("rollout"),
  maintenance: config.getBoolean("maintenance"),
  rootPassword: config.get("rootPassword"),
  formerPasswords: config.getObject<string[]>("formerPasswords"),
  backup: config.getObject<BackupArgs>("backup"),
  allowedCidrs: [`${config.require("client")}/32`],
  access: { user: "debian", privateKey: readFileSync(config.require("privateKeyFile"), "utf8") },
  deletionProtection: config.getBoolean("deletionProtection"),
});

export const {
  members,
  addresses,
  endpoints,
  connectionString,
  rootPassword,
  plan,
  status,
  topology,
  zones,
  volumeTypes,
  caCertificate,
} = orders;
