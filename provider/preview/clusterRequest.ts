import type { dynamic } from "@pulumi/pulumi";
import type { RawProperties } from "../document/changes";
import type { RegionSettings } from "../document/regions";
import type { VolumeSpec } from "../document/volumes";
import type { CloudFacts, LookupResult, PreviousStackState } from "../index";

/** The cloud resources that a cluster requests. */
export interface ClusterRequest {
  cluster: string;
  members: string[];
  /** The members whose servers are replaced. Their image is checked in advance, before the old server is deleted. */
  replace?: string[];
  /** The members in `replace` whose servers get the property that triggers a replacement. `check` sets it. */
  replacing?: string[];
  /** The members of each Nova server group. By default, all members are in one group. */
  groups?: Record<string, string[]>;
  servers: RegionSettings & {
    flavor: string;
    image: string;
    network: string;
    subnet?: string;
    rootVolume?: VolumeSpec;
    locality?: string;
    volumeType?: string;
    availabilityZones?: string[];
    volumeSize: number;
    /** The volume settings of members whose role needs other settings than the cluster-wide ones, by member name. */
    volumes?: Record<string, VolumeSpec>;
    memberOverrides?: Record<string, { zone?: string; networks?: string[]; flavor?: string }>;
  };
}

/** The inputs of the Requirements resource. */
export interface RequirementsInputs extends ClusterRequest {
  document: RawProperties;
  facts: CloudFacts;
  late?: unknown;
  before?: PreviousStackState;
}

export type CheckFailures = dynamic.CheckFailure[];

/** Returns the cloud resource that a name lookup found, or undefined unless it found exactly one. */
export const uniqueMatchOf = <T extends object>(found: LookupResult<T> | undefined): T | undefined =>
  typeof found === "object" && !("unasked" in found) ? (found as T) : undefined;

/** Checks whether a server that is created with this flavor boots from a volume. */
export const newServerBootsFromVolume = (
  { rootVolume }: ClusterRequest["servers"],
  flavor: LookupResult<{ disk: number }> | undefined,
): boolean => rootVolume !== undefined || uniqueMatchOf(flavor)?.disk === 0;
