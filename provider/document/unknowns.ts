import { isDeepStrictEqual } from "node:util";
import { runtime, type dynamic } from "@pulumi/pulumi";

/** Checks whether a value is unknown. In a preview, an unknown value of any type arrives as a special string. */
export const isUnknown = (value: unknown): boolean => value === runtime.unknownValue;

/** Checks whether a value, or anything nested in it, is still unknown in a preview. */
export const hasUnknown = (value: unknown): boolean =>
  isUnknown(value) || (typeof value === "object" && value !== null && Object.values(value).some(hasUnknown));

/** Returns the keys whose values are known and differ. */
export function differingKeys(previous: unknown, desired: unknown): string[] {
  if (isUnknown(desired)) return [];
  const [olds, news] = [previous ?? {}, desired ?? {}] as [Record<string, unknown>, Record<string, unknown>];
  return [...new Set([...Object.keys(olds), ...Object.keys(news)])].filter(
    (key) => !hasUnknown(news[key]) && !isDeepStrictEqual(olds[key], news[key]),
  );
}

/** Marks a value that `check` generated as a Pulumi secret. The engine cannot tell by itself that it is secret. */
export const markAsSecret = <T>(value: T): T => ({ [runtime.specialSigKey]: runtime.specialSecretSig, value }) as T;

/** Marks each of the values as secret. */
export const markValuesAsSecret = (values: Record<string, unknown>): Record<string, unknown> =>
  Object.fromEntries(Object.entries(values).map(([key, value]) => [key, markAsSecret(value)]));

/**
 * Keeps the engine from printing the invalid value of a `check` failure, which may be a password. The engine prints the
 * value of the failure's `property`, so this function moves the property's name into `reason`.
 */
export const redactCheckFailure = ({ property, reason }: dynamic.CheckFailure): dynamic.CheckFailure => ({
  property: "",
  reason: `${property}: ${reason}`,
});

/** Converts a value to plain JSON. Pulumi would fail a finished operation if its result had `undefined` or a Date. */
export const toPlainJson = <T>(value: T): T => JSON.parse(JSON.stringify(value)) as T;
