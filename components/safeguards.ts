import * as pulumi from "@pulumi/pulumi";
import { Journal, MemberGuard, type Before, type ClusterArgs } from "../provider";
import type { ClusterSpec } from "./spec";

/** The resources that hold a member's data: its server, and its volume with the attachment. */
export interface MemberResources {
  name: string;
  resources: pulumi.Resource[];
}

/**
 * Registers the resources that keep an interrupted or partial run from losing data: a guard for each member, and then
 * the cluster's journal. Returns the cluster's view of the journal, which makes the cluster wait until all are saved.
 */
export function createSafeguards(
  spec: ClusterSpec,
  document: ClusterArgs,
  members: MemberResources[],
  previous: Promise<Before>,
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
 * Registers a guard for each member. The first guard depends on all members, and the others depend on the first. A
 * creation that fails on one server therefore leaves no guard behind; without a journal, nothing would release that
 * guard in a destroy.
 */
function createGuards({ component, args }: ClusterSpec, cluster: string, members: MemberResources[]): MemberGuard[] {
  // `deletedWith` lets a destroy be repeated if it was killed after deleting the journal. The guards of a protected
  // cluster must run even in a destroy, because `--continue-on-error` continues after the cluster has refused.
  const deletedWith = args.deletionProtection === false ? component : undefined;
  // With `deleteBeforeReplace`, a refused `--replace` leaves no old copy that every later run would try to delete.
  const options = { parent: component, deletedWith, deleteBeforeReplace: true };
  const create = (member: string, dependsOn: pulumi.Resource[]) =>
    new MemberGuard(member, { cluster, member }, { ...options, dependsOn });
  const [first, ...others] = members;
  const all = members.flatMap(({ resources }) => resources);
  const firstGuard = create(first!.name, all);
  return [firstGuard, ...others.map(({ name, resources }) => create(name, [firstGuard, ...resources]))];
}
