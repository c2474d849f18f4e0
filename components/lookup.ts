import * as pulumi from "@pulumi/pulumi";
import type { LookupResult } from "../provider";
import { currentRunKey } from "./runKey";
import type { ClusterSpec } from "./spec";

/** Calls the OpenStack plugin, unless a call with the same key was already made in this run. */
export type CachedLookup = <T>(
  cacheKey: string,
  invoke: (options: pulumi.InvokeOptions, region: string | undefined) => Promise<T>,
) => Promise<LookupResult<T>>;

/** Returns a lookup's result, or undefined if the lookup failed. A cloud's policy may forbid optional lookups. */
export const ignoreFailure = async <T>(
  result: Promise<LookupResult<T>>,
): Promise<T | "none" | "several" | undefined> => {
  const fact = await result;
  return typeof fact === "object" && fact !== null && "unasked" in fact ? undefined : fact;
};

/** Returns the result of a lookup by name, or undefined if the name matched nothing or several objects. */
export const uniqueMatch = <T>(fact: T | "none" | "several" | undefined): T | undefined =>
  fact === "none" || fact === "several" ? undefined : fact;

/**
 * Caches of cloud lookups, one for each OpenStack provider, so that the clusters of a program share their lookups. A
 * cache lasts for one run only, because the next run may use a different cloud.
 */
const lookupCaches = new WeakMap<object, Map<string, Promise<unknown>>>();

/** Returns the lookup for a cluster, or for its part in one region. Every lookup in a lost region fails at once. */
export function createCachedLookup({
  component: parent,
  region,
}: { component: pulumi.Resource } & Pick<ClusterSpec, "region">): CachedLookup {
  if (region?.isLost) return async () => ({ unasked: "the region is lost" });
  const run = parent.getProvider("openstack:index:provider") ?? currentRunKey(parent);
  const cache = lookupCaches.get(run) ?? new Map<string, Promise<unknown>>();
  lookupCaches.set(run, cache);
  return (cacheKey, invoke) => {
    const key = `${region?.name ?? ""} ${cacheKey}`;
    const result = cache.get(key) ?? invoke({ parent }, region?.name).catch(classifyLookupError);
    cache.set(key, result);
    return result as ReturnType<typeof invoke>;
  };
}

/** Classifies an error of the OpenStack plugin: no match, several matches, or a failed lookup. */
function classifyLookupError({ message }: Error): "none" | "several" | { unasked: string } {
  if (/query returned no |No (Flavor|Security Group) found/.test(message)) return "none";
  return /more than one/i.test(message) ? "several" : { unasked: message };
}

/** Returns the value of an input, or undefined if it is unknown during a preview. */
export const resolveInputIfKnown = async <T>(input: pulumi.Input<T | undefined>): Promise<T | undefined> =>
  (pulumi.output(input) as unknown as { promise(): Promise<T | undefined> }).promise();

/**
 * Stands for a value that is unknown during a preview.
 *
 * Servers, ports and volumes get the properties that cannot change in place as plain values or as this marker, never as
 * the user's Outputs. Pulumi would otherwise delete them when it replaces a resource that produced those Outputs.
 */
export const unknownValue: string = pulumi.runtime.unknownValue;

/** Returns the value of an input, or `unknownValue`, without the resources that the input depends on. */
export function withoutDependencies(input: pulumi.Input<string> | undefined): pulumi.Input<string> | undefined {
  if (input === undefined || typeof input === "string") return input;
  return resolveInputIfKnown(pulumi.output(input).apply((value) => ({ value }))).then((known) =>
    known ? known.value : unknownValue,
  );
}

/** Returns the distinct values of the inputs that are already known. */
export async function resolveKnownStrings(inputs: pulumi.Input<string | undefined>[]): Promise<string[]> {
  const values = await Promise.all(inputs.map(resolveInputIfKnown));
  return [...new Set(values)].filter((value) => value !== undefined);
}

/** Looks up each distinct name, and returns the results by name. */
export async function lookUpEach<T>(names: string[], lookUp: (name: string) => Promise<T>): Promise<Record<string, T>> {
  const results = [...new Set(names)].map(async (name) => [name, await lookUp(name)] as const);
  return Object.fromEntries(await Promise.all(results));
}

export const isUuid = (text: string): boolean => /^[0-9a-f]{8}-?([0-9a-f]{4}-?){3}[0-9a-f]{12}$/.test(text);

/** Returns the object that a lookup found, or undefined if it failed or did not find exactly one. */
export const foundObject = <T extends object>(result: LookupResult<T> | undefined): T | undefined =>
  typeof result === "object" && !("unasked" in result) ? (result as T) : undefined;
