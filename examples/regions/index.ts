import * as pulumi from "@pulumi/pulumi";
import { GaleraCluster, type RegionArgs } from "pulumi-openstack-datastores";

const config = new pulumi.Config();

const orders = new GaleraCluster("orders", {
  members: config.requireNumber("members"),
  // Each region uses these, unless it has its own.
  flavor: "m1.small",
  image: "debian-12",
  network: "private",
  volume: { size: config.requireNumber("volumeSize"), keep: config.requireBoolean("keepVolumes") },
  // For example: [{ name: "RegionOne" }, { name: "RegionTwo", network: "databases", volumeType: "fast" }]
  regions: config.requireObject<RegionArgs[]>("regions"),
  allowedCidrs: config.requireObject<string[]>("allowedCidrs"),
  deletionProtection: config.requireBoolean("deletionProtection"),
});

export const { endpoints, rootPassword, caCertificate, regions } = orders;
