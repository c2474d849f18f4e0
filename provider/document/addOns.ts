import { z } from "zod";
import { matching, must, object } from "./schemas";

const byName = <Value extends z.ZodType>(value: Value) => z.record(z.string(), value, must("an object keyed by name"));
const flag = z.boolean(must("true or false"));

const password = matching(/^\P{Cc}{8,200}$/u, "8 to 200 characters without control characters");
const factor = must("a whole number, at least 1");

/** The arguments of the optional features. Each is absent unless the user has set it. */
export const addOnArgumentShape = {
  databases: byName(object({ replication: z.number(factor).int(factor).min(1, factor).optional() })).optional(),
  users: byName(
    object({
      access: byName(z.enum(["read", "write", "owner"], must('"read", "write" or "owner"'))).optional(),
      adopt: flag.optional(),
    }),
  ).optional(),
  /** The secret properties of `users`. They are separate, so that a diff can show the others. */
  userPasswords: byName(
    object({
      password: password.optional(),
      formerPasswords: z.array(password, must("a list of passwords")).optional(),
    }),
  ).optional(),
  dropDatabases: z.array(z.string(must("the name of a database")), must("a list of names")).optional(),
};
export type AddOnArguments = z.infer<z.ZodObject<typeof addOnArgumentShape>>;
export type AddOnArgumentName = keyof AddOnArguments;
export const addOnArgumentNames = Object.keys(addOnArgumentShape) as AddOnArgumentName[];

/** The inputs that `check` generates for the optional features. */
export const generatedAddOnShape = {
  /** The given or generated password of each user. */
  currentPasswords: z.record(z.string(), z.string()).optional(),
};

export const addOnHistoryShape = {
  /** The optional arguments that any run has had. Members are checked for leftovers only of these. */
  usedAddOns: z.array(z.string()).optional(),
};

/** The arguments, generated inputs and history of a cluster's optional features. */
export type AddOnInputs = AddOnArguments &
  z.infer<z.ZodObject<typeof generatedAddOnShape>> &
  z.infer<z.ZodObject<typeof addOnHistoryShape>>;

/** Returns each add-on argument of a cluster or of a run, with undefined for those that are not set. */
export const addOnArgumentsOf = (source: Partial<Record<AddOnArgumentName, unknown>>): AddOnArguments =>
  Object.fromEntries(addOnArgumentNames.map((name) => [name, source[name]]));

/** Returns `usedAddOns` after these runs have begun. */
export function addOnHistoryAfter(
  stored: Pick<AddOnInputs, "usedAddOns"> | undefined,
  runs: Partial<Record<AddOnArgumentName, unknown>>[],
): Pick<AddOnInputs, "usedAddOns"> {
  const usedAddOns = addOnArgumentNames.filter(
    (name) => stored?.usedAddOns?.includes(name) || runs.some((run) => run[name] !== undefined),
  );
  return usedAddOns.length === 0 ? {} : { usedAddOns };
}

/** Returns an entry of an object whose keys users choose, so that a name such as `constructor` is an ordinary key. */
export const entryOf = <Value>(entries: Record<string, Value> | undefined, name: string): Value | undefined =>
  Object.hasOwn(entries ?? {}, name) ? entries![name] : undefined;

/** Returns the current password of a declared user, followed by the previous ones that remain valid. */
export const passwordsOfUser = ({ currentPasswords, userPasswords }: AddOnInputs, name: string): string[] => [
  entryOf(currentPasswords, name)!,
  ...(entryOf(userPasswords, name)?.formerPasswords ?? []),
];
