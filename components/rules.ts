import * as pulumi from "@pulumi/pulumi";
import { z } from "zod";
import { Locality, State, Unsafe } from "./arguments";

const must = (what: string) => ({ error: `must be ${what}` });
const text = (what: string) => z.string(must(what)).min(1, must(what));
const texts = (what: string) => z.array(text(what), must(`a list, each entry ${what}`));
const whole = (what: string, least: number, most = Number.MAX_SAFE_INTEGER) =>
  z.number(must(what)).int(must(what)).min(least, must(what)).max(most, must(what));
const flag = z.boolean(must("true or false"));
const word = (words: Record<string, string>) =>
  z.enum(Object.values(words), must(`one of ${Object.values(words).join(", ")}`));
const cidrs = z.array(
  z.union([z.cidrv4(), z.cidrv6()], must("a CIDR, such as 192.0.2.0/24 or 2001:db8::/32")),
  must("a list of CIDRs"),
);
const byMember = (rule: z.ZodType) => z.record(z.string(), rule, must("an object keyed by member name"));
/** Returns an object schema that rejects unknown keys, because they are usually typos. */
const group = <Shape extends z.ZodRawShape>(shape: Shape) =>
  z.strictObject(shape, {
    error: (issue) =>
      issue.code === "unrecognized_keys"
        ? `cannot have the property ${issue.keys.join(", ")}. Valid properties: ${Object.keys(shape).join(", ")}`
        : `must be an object with ${Object.keys(shape).join(", ")}`,
  });
/** Wraps a schema so that it also accepts an Output or a Promise, whose value is validated once it is known. */
const input = (rule: z.ZodType) =>
  z.unknown().superRefine((value, context) => {
    if (isLater(value)) return;
    for (const { message, path } of rule.safeParse(value).error?.issues ?? [])
      context.addIssue({ code: "custom", message, path });
  });

const access = group({
  user: input(text("the name of the SSH user on the servers")),
  privateKey: input(text("a private key")),
  bastion: group({
    host: input(text("a host name or an IP address")),
    user: input(text("the name of the SSH user on the bastion")),
    port: input(whole("a port, 1 to 65535", 1, 65535)).optional(),
    hostKey: input(text("a host key")).optional(),
  }).optional(),
  hostKeys: input(byMember(input(text("a host key")))).optional(),
  allowedCidrs: cidrs.optional(),
});

const volume = {
  size: input(whole("a whole number of GiB, at least 1", 1)),
  type: input(text("the name of a volume type")).optional(),
  keep: flag.optional(),
};

/**
 * Schemas of the arguments common to all cluster types, each validated on its own. Add new restrictions to the
 * provider's `check` instead, which exempts existing clusters.
 */
const common = {
  flavor: input(text("the name of a flavor")),
  image: input(text("the name of an image")),
  network: input(text("the name or id of a network")),
  volume: group(volume),
  availabilityZones: texts("the name of an availability zone")
    .min(1, { error: "must list at least one availability zone, or be omitted" })
    .optional(),
  locality: word(Locality).optional(),
  allowedCidrs: cidrs.optional(),
  access,
  memberOverrides: byMember(
    group({
      zone: input(text("the name of an availability zone")).optional(),
      networks: texts("the name or id of a network").optional(),
      flavor: input(text("the name of a flavor")).optional(),
    }),
  ).optional(),
  without: texts("a member's name").optional(),
  replace: texts("a member's name").optional(),
  forget: texts("a member's name").optional(),
  rollout: group({
    canary: flag.optional(),
    pauseSeconds: whole("a whole number of seconds, 0 to 3600", 0, 3600).optional(),
    maxUnavailable: whole("a whole number, at least 1", 1).optional(),
  }).optional(),
  state: word(State).optional(),
  restartTrigger: input(text("a string, such as today's date")).optional(),
  upgradeTrigger: input(text("a string, such as today's date")).optional(),
  authorities: texts("the name of a certificate authority")
    .min(1, { error: 'must list at least one name, or be omitted to use the default ["1"]' })
    .max(3, { error: "must list at most 3 names. Remove one before adding another" })
    .refine((names) => new Set(names).size === names.length, { error: "cannot list the same name twice" })
    .refine((names) => names.every((name) => /^[a-z0-9][a-z0-9-]{0,31}$/i.test(name)), {
      error: 'must list names of at most 32 letters, digits and dashes, such as ["1", "2"]',
    })
    .optional(),
  allowUnsafe: z.array(word(Unsafe), must("a list of risks")).optional(),
  cloud: input(text("the name of an entry in clouds.yaml")).optional(),
  maintenance: input(flag).optional(),
  deletionProtection: input(flag).optional(),
};

/** Schemas of the type-specific arguments that are validated here rather than by the provider. */
const special: Partial<Record<string, z.ZodType>> = {
  flavors: group({ config: common.flavor.optional(), router: common.flavor.optional() }),
  volumes: group({ config: group({ size: volume.size.optional(), type: volume.type }).optional() }),
  recovery: group({
    from: text("a member's name"),
    evidence: z
      .string(must("the value printed in the refusal"))
      .regex(/^[0-9a-f]{12}$/, must("the 12 hex digits printed in the refusal")),
  }),
};

/** The size of a MongoDB replica set, which can have at most seven voting members. */
const voters = whole("a whole number, 1 to 7", 1, 7).optional();

/**
 * Schemas of the size arguments. A key has a prefix, as in `mongodb.shards`, if two cluster types use the same argument
 * name with different limits.
 */
const sizes = {
  members: whole("a whole number, at least 1", 1),
  // With fewer than three primaries, losing one leaves no majority (see the Redis cluster specification).
  shards: whole("a whole number, at least 3", 3, 1000),
  replicasPerShard: whole("a whole number, at least 0", 0).optional(),
  "mongodb.shards": whole("a whole number, 1 to 1000", 1, 1000),
  membersPerShard: voters,
  configServers: voters,
  routers: whole("a whole number, 1 to 100", 1, 100).optional(),
};
export type Size = keyof typeof sizes;

/**
 * Validates each argument on its own, and throws an error that lists all invalid ones. Returns outputs that validate
 * the arguments that are not yet known; no resource may be created until these resolve. `size` lists the cluster type's
 * size arguments, and `ownArguments` its other specific arguments, most of which the provider validates.
 */
export function refuse(cluster: string, args: object, size: Size[], own: string[]): pulumi.Output<void>[] {
  const schema = group({
    ...Object.fromEntries(size.map((key) => [key.split(".").at(-1)!, sizes[key]])),
    ...common,
    ...Object.fromEntries(own.map((argument) => [argument, (special[argument] ?? z.unknown()).optional()])),
  });
  const issues = schema.safeParse(args).error?.issues ?? [];
  refuseAll(
    cluster,
    issues.map(
      ({ code, path, message }) =>
        `${path.join(".") || "a cluster"} ${message}${code === "unrecognized_keys" ? "" : shown(args, path)}`,
    ),
  );
  const rules: [string[], z.ZodType][] = [
    ...Object.entries(common)
      .filter(([argument]) => argument !== "access")
      .map(([argument, rule]) => [[argument], rule] as [string[], z.ZodType]),
    // The private key is validated when its public key is derived.
    ...Object.entries(access.shape)
      .filter(([argument]) => argument !== "privateKey")
      .map(([argument, rule]) => [["access", argument], rule] as [string[], z.ZodType]),
  ];
  return rules.map(([argument, rule]) => lookLater(cluster, argument, rule, at(args, argument)));
}

/** Validates an argument once its value is known. Errors omit the value, because it may be a secret. */
const lookLater = (cluster: string, argument: string[], rule: z.ZodType, value: unknown): pulumi.Output<void> =>
  (pulumi.output(value as object) as pulumi.Output<unknown>).apply((known) =>
    refuseAll(
      cluster,
      (rule.safeParse(known).error?.issues ?? []).map(
        ({ path, message }) => `${[...argument, ...path].join(".")} ${message}`,
      ),
    ),
  );

/**
 * Throws one error that lists all given problems, if there are any. A `RunError` is printed without a stack trace,
 * which would not help users.
 */
export function refuseAll(cluster: string, wrong: string[]): void {
  if (wrong.length > 0) throw new pulumi.RunError(wrong.map((line) => `${cluster}: ${line}`).join("\n"));
}

/** Returns the end of an error message that shows an argument's value, if that value is short and not secret. */
function shown(args: object, path: PropertyKey[]): string {
  const value = at(args, path);
  if (value === undefined) return "; it is missing";
  if (isLater(value)) return "; it is an Output. Pass a plain value, because it determines which resources exist";
  const printable =
    path[0] !== "access" &&
    (typeof value === "number" || typeof value === "boolean" || (typeof value === "string" && value.length <= 80));
  return printable ? `; it is ${typeof value === "string" ? JSON.stringify(value) : value}` : "";
}

/** Checks whether a value is an Output or a Promise, and so is not yet known. */
export const isLater = (value: unknown): boolean => pulumi.Output.isInstance(value) || value instanceof Promise;
const at = (args: unknown, path: PropertyKey[]): unknown =>
  path.reduce((found, key) => (found as Record<PropertyKey, unknown> | undefined)?.[key], args);
