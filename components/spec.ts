import type * as pulumi from "@pulumi/pulumi";
import type { RequirementsArgs } from "../provider";
import type { AccessArgs, BastionArgs, ClusterArgs, VolumeArgs } from "./arguments";
import type { EndpointArgs } from "./endpoint";

/** The placement of a member: its zone, server group and volume. */
export interface MemberPlacement {
  name: string;
  /**
   * The index that assigns the member to a region and a zone, round-robin. It is derived from the member's name rather
   * than its position in the list, so removing a member never moves another one to a different zone.
   */
  zoneIndex: number;
  /** The name of the member's Nova server group, which is the member's name without its trailing number. */
  group: string;
  /** Set if the member stores no data, like a MongoDB router. */
  hasNoVolume?: true;
  /** Overrides of the cluster's `volume` argument for this member. */
  volume?: Partial<Pick<VolumeArgs, "size" | "type">>;
  /** Set if clients do not connect to this member directly, like a MongoDB shard member. */
  hasNoClients?: true;
}

/** The arguments common to all cluster types. */
export type CommonArgs = ClusterArgs & {
  formerPasswords?: pulumi.Input<pulumi.Input<string>[]>;
  endpoint?: EndpointArgs;
};

/** The `access` argument with its defaults applied. Its private keys are decrypted or generated. */
export interface ResolvedAccess extends Pick<AccessArgs, "hostKeys" | "allowedCidrs"> {
  user: pulumi.Input<string>;
  privateKey: pulumi.Output<string>;
  bastion?: Omit<BastionArgs, "passphrase">;
}

/** The inputs of the `Cluster` resource that do not depend on the members' servers. */
export type ClusterResourceInputs = RequirementsArgs["document"];

/** The description of a cluster of any type, which its component passes to `createCluster`. */
export interface ClusterDeclaration {
  /** The cluster's permanent name, which does not change when its Pulumi resource is renamed. */
  name: string;
  /** The name of the cluster's Pulumi resource. */
  resource: string;
  /** The parent of all resources of the cluster. */
  component: pulumi.ComponentResource;
  places: MemberPlacement[];
  args: CommonArgs;
  /** TCP port that clients use. */
  port: number;
  /** The inputs of the `Cluster` resource that are specific to the cluster type. */
  typeSpecific: Pick<ClusterResourceInputs, "datastore" | "options" | "rootPassword" | "recovery" | "repairs">;
  /** Outputs that validate the unresolved arguments once their values are known. */
  deferredChecks: pulumi.Input<unknown>;
}

/** A cluster's declaration after `createCluster` has resolved its `access` argument. */
export interface ClusterSpec extends ClusterDeclaration {
  args: Omit<CommonArgs, "access"> & { access: ResolvedAccess };
  /** Set if this specification describes only the part of a cluster that is in one of its `regions`. */
  region?: { name: string; isFirst: boolean; isLost: boolean };
}
