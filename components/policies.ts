import type * as openstack from "@pulumi/openstack";
import { version } from "@pulumi/openstack/package.json";
import type { Locality } from "./arguments";

/**
 * Returns a server group policy in the form that the installed `@pulumi/openstack` expects: a string since 5.0, and a
 * one-element list in earlier versions.
 */
export const toServerGroupPolicies = (
  locality: Locality,
  installed = version,
): openstack.compute.ServerGroupArgs["policies"] =>
  (Number(/\d+/.exec(installed)) >= 5 ? locality : [locality]) as openstack.compute.ServerGroupArgs["policies"];
