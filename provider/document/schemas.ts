import { z } from "zod";

export const must = (description: string) => ({ error: `must be ${description}` });

/** Returns an object schema that rejects unknown keys, because they are usually typos. */
export const object = <Shape extends z.ZodRawShape>(shape: Shape) =>
  z.strictObject(shape, {
    error: (issue) =>
      issue.code === "unrecognized_keys"
        ? `cannot have the property ${issue.keys.join(", ")}. Valid properties: ${Object.keys(shape).join(", ")}`
        : `must be an object with ${Object.keys(shape).join(", ")}`,
  });

export const matching = (pattern: RegExp, description: string) =>
  z.string(must(description)).regex(pattern, must(description));
