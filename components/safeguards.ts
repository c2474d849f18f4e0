import * as pulumi from "@pulumi/pulumi";
import { Journal, MemberGuard, type PreviousStackState, type ClusterArgs } from "../provider";
import type { ClusterSpec } from "./spec";

/** The Pulumi resources that hold a member's data: its server, its volume and the volume attachment. */
export interface MemberResources {
  name: string;
  resources: pulumi.Resource[];
}

/**
 * Registers the resources that keep an interrupted or partial `pulumi up` from losing data:
 * - a `MemberGuard` for each member, which blocks the deletion of a server or volume that is still needed;
 * - a `Journal`, which records the run's arguments before any member changes.
 *
 * Returns the `journal` input of the `Cluster` resource. That input makes the cluster wait for all of these resources.
 */
export function createGuardsAndJournal(
  spec: ClusterSpec,
  document: ClusterArgs,
  members: MemberResources[],
  previous: Promise<PreviousStackState>,
): ClusterArgs["journal"] {
  const cluster = `${document.datastore}/${spec.name}`;
  const guards = createGuards(spec, cluster, members);
  const { revision, current, earlier, authorities } = new Journal(
    spec.name,
    { cluster, document, before: pulumi.secret(previous) },
    { parent: spec.component, dependsOn: guards },
  );
  const returned = previous.then((last) => last.cluster?.revision as number | undefined);
  const clusterExists = previous.then((last) => last.cluster !== undefined);
  return { revision, current, earlier, authorities, returned, clusterExists };
}

/**
 * Registers a `MemberGuard` resource for each member, which blocks the deletion of its server and volume.
 *
 * No guard is created until the servers of all members exist. If one server fails to be created, the `Journal` resource
 * is not created either. A guard without a journal would block `pulumi destroy`, because deleting the journal is what
 * unblocks the guards of a half-created cluster.
 */
function createGuards({ component, args }: ClusterSpec, cluster: string, members: MemberResources[]): MemberGuard[] {
  // `deletedWith` lets a destroy be repeated if it was killed after deleting the journal. The guards of a protected
  // cluster must run even in a destroy, because `--continue-on-error` continues after the cluster has refused.
  // The same holds for a cluster whose final backup may fail.
  const hasFinalBackup = args.backup !== undefined && args.backup.final !== false;
  const deletedWith = args.deletionProtection === false && !hasFinalBackup ? component : undefined;
  // With `deleteBeforeReplace`, a refused `--replace` leaves no old copy that every later run would try to delete.
  const options = { parent: component, deletedWith, deleteBeforeReplace: true };
  const create = (member: string, dependsOn: pulumi.Resource[]) =>
    new MemberGuard(member, { cluster, member }, { ...options, dependsOn });
  const [first, ...others] = members;
  const all = members.flatMap(({ resources }) => resources);
  // The first guard depends on all members, and the other guards depend on the first.
  const firstGuard = create(first!.name, all);
  return [firstGuard, ...others.map(({ name, resources }) => create(name, [firstGuard, ...resources]))];
}
