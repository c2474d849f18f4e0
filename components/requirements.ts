import * as pulumi from "@pulumi/pulumi";
import { Requirements, type CloudFacts, type PreviousStackState } from "../provider";
import { lookUpCloudResources } from "./cloud";
import { activePlacesOf } from "./regions";
import type { ClusterSpec, ClusterResourceInputs } from "./spec";

/** The desired servers of a cluster, and the resources that they share. */
export interface PlannedServers {
  servers: object;
  /** The members of each server group. */
  grouped: Record<string, string[]>;
  keyPairName: string;
  publicKey: pulumi.Output<string>;
  /** The cluster as recorded in the stack's previous state. */
  before: Promise<PreviousStackState>;
}

/**
 * Registers the `Requirements` resource, which checks that the cloud can provide what a cluster needs. All other
 * resources of the cluster depend on it, so nothing is created or changed if a check fails. Also returns the results of the
 * cloud lookups that it checks.
 */
export function registerRequirementChecks(
  spec: ClusterSpec,
  document: ClusterResourceInputs,
  planned: PlannedServers,
): { requirements: Requirements; facts: Promise<CloudFacts> } {
  const { name, component: parent, places, args, deferredChecks } = spec;
  const { servers, grouped, keyPairName, publicKey, before: previous } = planned;
  const members = places.map((place) => place.name);
  const active = activePlacesOf(spec).map((place) => place.name);
  const replace = args.replace?.length ? args.replace : undefined;
  const facts = lookUpCloudResources(spec, { members: active, replace, servers, keyPairName, before: previous });
  const requirements = new Requirements(
    name,
    {
      cluster: name,
      members,
      replace,
      ...(places.some(({ group }) => group !== name) ? { groups: grouped } : {}),
      servers,
      document,
      facts,
      late: pulumi.all([deferredChecks, publicKey]),
      before: pulumi.secret(previous),
    },
    { parent },
  );
  return { requirements, facts };
}
