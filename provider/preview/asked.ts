import type { dynamic } from "@pulumi/pulumi";
import type { Volume } from "../document/volumes";
import type { Named } from "../index";

/** What is asked of the cloud for a cluster. */
export interface Asked {
  cluster: string;
  members: string[];
  /** Members whose server is made again: after it is gone it would be late to learn that there is no image. */
  replace?: string[];
  /** Groups whose members are each to be on another host; all are one group where it is left out. */
  groups?: Record<string, string[]>;
  servers: {
    flavor: string;
    image: string;
    network: string;
    locality?: string;
    volumeType?: string;
    availabilityZones?: string[];
    volumeSize: number;
    /** By member, the volumes of roles that have their own. */
    volumes?: Record<string, Volume>;
    memberOverrides?: Record<string, { zone?: string; networks?: string[]; flavor?: string }>;
  };
}

export type Wrong = dynamic.CheckFailure[];

/** What a name stands for in the cloud, if it stands for one thing. */
export const thing = <T extends object>(found: Named<T> | undefined): T | undefined =>
  typeof found === "object" && !("unasked" in found) ? (found as T) : undefined;
