import type * as pulumi from "@pulumi/pulumi";
import type { RequirementsArgs } from "../provider";
import type { ClusterArgs, VolumeArgs } from "./arguments";

/** Where a member is to be. */
export interface Place {
  name: string;
  /**
   * Availability zones are dealt in turn by this number. It follows from the member's name, not from its place among
   * the others: so a member that leaves moves no other to another zone.
   */
  turn: number;
  /**
   * The server group that the member is in: the member's name without its number. Members of one group are spread over
   * hosts.
   */
  group: string;
  /** It keeps no data, as a router. */
  hasNoVolume?: true;
  /** What its volume has in place of what `volume` says. */
  volume?: Partial<Pick<VolumeArgs, "size" | "type">>;
  /** Clients reach it only through other members. */
  hasNoClients?: true;
}

/** The arguments that all kinds of clusters take. */
export type CommonArgs = ClusterArgs & { formerPasswords?: pulumi.Input<pulumi.Input<string>[]> };

/** The document that the provider is handed of a cluster, but for its members. */
export type Document = RequirementsArgs["document"];

/** A cluster of any kind, as its component asks for it. */
export interface ClusterSpec {
  /** The name of the cluster itself. It stays when the cluster's resource is renamed. */
  name: string;
  /** The name of the cluster's resource. */
  resource: string;
  /** All resources of the cluster are within this one. */
  component: pulumi.ComponentResource;
  places: Place[];
  args: CommonArgs;
  /** TCP port that clients use. */
  port: number;
  /** The part of the document that differs between kinds of clusters. */
  own: Pick<Document, "datastore" | "options" | "rootPassword" | "recovery">;
  /** Checks of arguments that wait until these are known. */
  late: pulumi.Input<unknown>;
}
