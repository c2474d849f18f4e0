import type { dynamic } from "@pulumi/pulumi";
import type { VolumeSpec } from "../document/volumes";
import type { LookupResult } from "../index";

/** The cloud resources that a cluster requests. */
export interface ClusterRequest {
  cluster: string;
  members: string[];
  /** The members whose servers are replaced. Their image is checked in advance, before the old server is deleted. */
  replace?: string[];
  /** The server groups, within which members are placed on different hosts. By default, all members form one group. */
  groups?: Record<string, string[]>;
  servers: {
    flavor: string;
    image: string;
    network: string;
    locality?: string;
    volumeType?: string;
    availabilityZones?: string[];
    volumeSize: number;
    /** The volume settings that override the cluster-wide ones because of a member's role, by member name. */
    volumes?: Record<string, VolumeSpec>;
    memberOverrides?: Record<string, { zone?: string; networks?: string[]; flavor?: string }>;
  };
}

export type CheckFailures = dynamic.CheckFailure[];

/** Returns the cloud resource that a name lookup found, or undefined unless it found exactly one. */
export const resourceIfUniqueMatch = <T extends object>(found: LookupResult<T> | undefined): T | undefined =>
  typeof found === "object" && !("unasked" in found) ? (found as T) : undefined;
