import * as pulumi from "@pulumi/pulumi";
import { Requirements, type Before } from "../provider";
import { factsOf } from "./cloud";
import type { ClusterSpec, Document } from "./spec";

/** What a cluster's servers are to be, and what they share. */
export interface Planned {
  servers: object;
  /** The members of each server group. */
  grouped: Record<string, string[]>;
  keyPairName: string;
  publicKey: pulumi.Output<string>;
  /** The cluster in the last state of the stack. */
  before: Promise<Before>;
}

/**
 * Registers what has to be right before any other resource of the cluster is made or changed: all others wait for it.
 */
export function createRequirements(spec: ClusterSpec, document: Document, planned: Planned): Requirements {
  const { name, component: parent, places, args, late } = spec;
  const { servers, grouped, keyPairName, publicKey, before } = planned;
  const members = places.map((place) => place.name);
  const replace = args.replace?.length ? args.replace : undefined;
  return new Requirements(
    name,
    {
      cluster: name,
      members,
      replace,
      ...(places.some(({ group }) => group !== name) ? { groups: grouped } : {}),
      servers,
      document,
      facts: factsOf(args, { members, replace, servers, keyPairName, before }, parent),
      late: pulumi.all([late, publicKey]),
      before: pulumi.secret(before),
    },
    { parent },
  );
}
