import type { dynamic } from "@pulumi/pulumi";
import type { z } from "zod";
import type { RawProperties } from "../document/changes";
import { isUnknown } from "../document/unknowns";

/** Checks whether a value, or an object that contains it, is unknown in a preview. */
const isUnknownAt = (value: unknown, [key, ...rest]: PropertyKey[]): boolean =>
  isUnknown(value) ||
  (key !== undefined && isUnknownAt((value as Record<PropertyKey, unknown> | undefined)?.[key], rest));

/** Validates arguments against their schemas, and skips the parts that a preview does not know yet. */
export const validateKnownValues = (schemas: Record<string, z.ZodType>, news: RawProperties): dynamic.CheckFailure[] =>
  Object.entries(schemas).flatMap(([argument, schema]) =>
    (schema.safeParse(news[argument]).error?.issues ?? [])
      .filter(({ path }) => !isUnknownAt(news[argument], path))
      .map((issue) => ({
        property: [argument, ...issue.path].join("."),
        reason: (issue.code === "invalid_key" ? issue.issues : [issue]).map(({ message }) => message).join("; "),
      })),
  );
