import { z } from "zod";
import {
  addOnArgumentNames,
  addOnArgumentShape,
  addOnHistoryShape,
  generatedAddOnShape,
  type AddOnArgumentName,
} from "./addOns";
import { backupHistoryShape, backupSchema, restoreSchema } from "./backup";

/** A public SSH host key. Only the base64 part is required; a host name, key type or comment may accompany it. */
const hostKey = z.string().regex(/(^|\s)AAAA/, { error: "must be a public host key, as printed by ssh-keyscan" });

const privateKey = z.string().includes("PRIVATE KEY", { error: "must be a private key in PEM or OpenSSH format" });

/** The settings for reaching the members' servers over SSH. */
const access = z.strictObject({
  user: z.string().min(1),
  privateKey,
  bastion: z
    .strictObject({
      host: z.string().min(1),
      user: z.string().min(1),
      port: z.number().int().optional(),
      hostKey: hostKey.optional(),
      /** The bastion's own key. Without it and without `agent`, the members' key is used. */
      privateKey: privateKey.optional(),
      agent: z.boolean().optional(),
    })
    .optional(),
  hostKeys: z.record(z.string(), hostKey).optional(),
});
export type SshAccess = z.infer<typeof access>;

const certificateAndKey = z.strictObject({ certificate: z.string(), key: z.string() });
/** The CA that signs the members' certificates, and the other trusted CAs in the order of `authorities`. */
const authority = certificateAndKey.extend({ trusted: z.array(certificateAndKey).optional() });
export type CertificateAuthority = z.infer<typeof authority>;

/** One server of a cluster. */
const member = z.strictObject({
  name: z.string(),
  address: z.string(),
  server: z.string(),
  volume: z.string(),
  region: z.string().optional(),
});

/**
 * A plan, in the form `{ "summary of the change": ["step 1", "step 2"] }`. It is not a plain list of steps, because
 * Pulumi would diff the lists of two unrelated plans index by index.
 */
const plan = z.record(z.string(), z.array(z.string()));

/**
 * The schema of a password. The limits exist because passwords are written to option files. Some parsers of those files
 * cut a line off after 4 KiB or at a NUL character.
 */
const password = z.string().regex(/^[^\0]{8,200}$/u, { error: "must have 8 to 200 characters and contain no NUL" });

/** Previous passwords that remain valid while clients switch to the current one. */
const formerPasswords = z
  .array(password, { error: "must be a list of passwords" })
  .max(3, { error: "must have at most 3 passwords. Remove those that clients no longer use" });

/**
 * The arguments of one run, as the `Journal` resource recorded them. The schema is loose, because arguments are
 * recorded before they are validated.
 */
const journalEntry = z.object({
  revision: z.number(),
  arguments: z.object({
    members: z.array(member),
    options: z.record(z.string(), z.unknown()),
    servers: z.record(z.string(), z.unknown()),
    privateKey: z.string(),
    rootPassword: z.string().optional(),
    formerPasswords: z.array(z.string()).optional(),
    authorities: z.array(z.string()).optional(),
    state: z.enum(["running", "stopped"]).optional(),
    maintenance: z.boolean().optional(),
    forget: z.array(z.string()).optional(),
    replace: z.array(z.string()).optional(),
    recovery: z.object({ from: z.string(), evidence: z.string() }).optional(),
    backup: z.unknown().optional(),
    restoreFrom: z.literal(true).optional(),
    ...(Object.fromEntries(addOnArgumentNames.map((name) => [name, z.unknown().optional()])) as Record<
      AddOnArgumentName,
      z.ZodOptional<z.ZodUnknown>
    >),
  }),
});
export type JournalEntry = z.infer<typeof journalEntry>;

/**
 * The inputs of a Cluster resource, built by a component and completed by `check`. Unknown top-level keys are allowed,
 * because the engine adds its own.
 */
export const inputsSchema = z.object({
  datastore: z.string(),
  owner: z.strictObject({ project: z.string(), stack: z.string(), cluster: z.string() }),
  /** The name of the cluster's component resource, if that was renamed. */
  resource: z.string().optional(),
  members: z.array(member).min(1),
  options: z.record(z.string(), z.unknown()),
  /**
   * The requested server and volume settings. The OpenStack resources ignore most changes to them, so the cluster
   * applies or refuses those changes.
   */
  servers: z.record(z.string(), z.unknown()),
  access,
  rootPassword: password,
  formerPasswords: formerPasswords.optional(),
  authority,
  /** The names of the certificate authorities. All are trusted, and the first signs the members' certificates. */
  authorities: z.array(z.string()).min(1).optional(),
  deletionProtection: z.boolean(),
  /** Maintenance mode. While it is on, nothing on the members' servers is changed. */
  maintenance: z.boolean().optional(),
  /** Permanently unreachable members, to be removed without their cooperation. */
  forget: z.array(z.string()).optional(),
  /** Members whose servers must be recreated. */
  replace: z.array(z.string()).optional(),
  /** The user's choice of the member to recover from, when the planner cannot decide safely. */
  recovery: z.strictObject({ from: z.string(), evidence: z.string() }).optional(),
  /** The options for rolling a change out to the members. */
  rollout: z
    .strictObject({
      canary: z.boolean().optional(),
      pauseSeconds: z.number().min(0).max(3600).optional(),
      maxUnavailable: z.number().int().min(1).optional(),
    })
    .optional(),
  /** The desired run state of the databases. Default: running. */
  state: z.enum(["running", "stopped"]).optional(),
  backup: backupSchema.optional(),
  /** Set by `backup.final: false`. It is separate from `backup`, because changing it needs no member. */
  skipFinalBackup: z.literal(true).optional(),
  restoreFrom: restoreSchema.optional(),
  ...addOnArgumentShape,
  ...generatedAddOnShape,
  /** The clouds.yaml entry used to call Nova. Default: the one in `login`. */
  cloud: z.string().optional(),
  /** The login settings of the OpenStack provider that manages the cluster's servers, without secrets. */
  login: z.record(z.string(), z.unknown()).optional(),
  /**
   * The sequence number that the `Journal` resource gave to a run. The inputs hold the number of the current run. The
   * outputs hold the number of the last run that was not killed. Absent in states from older releases.
   */
  revision: z.number().optional(),
  /** Earlier runs that may have been interrupted. They are not stored in the outputs. */
  unfinished: z.array(journalEntry).optional(),
  plan,
});
export type Inputs = z.infer<typeof inputsSchema>;

/** The outputs of a Cluster resource, which Pulumi stores in its state. */
export const outputsSchema = inputsSchema.extend({
  stateVersion: z.literal(1),
  /** The cluster's health. An update sets `ready` or `failed`. A refresh sets `ready`, `degraded` or `unreachable`. */
  status: z.enum(["ready", "degraded", "unreachable", "failed"]),
  /** All members that may belong to the cluster: the desired members, and those that are still being removed. */
  known: z.array(member),
  /** The last observed status of each member, without counters or timestamps. */
  seen: z.record(z.string(), z.unknown()),
  /** The members that the last run or refresh could not reach. For these members, `seen` keeps the older statuses. */
  unreached: z.array(z.string()),
  /** The flavor that each server was last given. Absent in older states. */
  flavors: z.record(z.string(), z.string()).optional(),
  /** The image that each server was last given. Absent in older states. */
  images: z.record(z.string(), z.string()).optional(),
  /** The members that get the requested image only through `replace`, because Nova cannot rebuild their servers. */
  notRebuildable: z.array(z.string()).optional(),
  /** Server placements that violate `locality` or `availabilityZones`. Absent in states from older releases. */
  warnings: z.array(z.string()).optional(),
  /** SSH private keys that unfinished runs used. Members may still accept them in addition to the current key. */
  formerKeys: z.array(z.string()).optional(),
  /** The reasons why the last run failed. */
  failure: z.array(z.string()).optional(),
  /** SSH host keys, pinned on first use. A member's is stored under its server ID, the bastion's under `host:port`. */
  pins: z.record(z.string(), z.string()),
  ...backupHistoryShape,
  ...addOnHistoryShape,
});
export type Outputs = z.infer<typeof outputsSchema>;

/** Parses `value` with `schema`. Throws an error that names each invalid argument and the rule that it violates. */
export function parseOrThrow<T>(schema: z.ZodType<T>, value: unknown, label: string): T {
  const result = schema.safeParse(value);
  if (!result.success) throw new Error(`${label}: ${z.prettifyError(result.error)}`);
  return result.data;
}

/**
 * Returns a cluster's options with defaults filled in. Invalid values are returned unchanged, so that an existing
 * cluster still works after a release adds a stricter rule. `check` refuses invalid values when they are newly set.
 */
export function optionsWithDefaults<Options>(
  schema: z.ZodType<Options> & Pick<z.ZodObject, "shape">,
  given: Inputs["options"],
): Options {
  const { data } = schema.safeParse(given);
  return (
    data ??
    (Object.entries(schema.shape).reduce((all, [key, rule]) => {
      const value = (rule as z.ZodType).safeParse(given[key]).data ?? given[key];
      return value === undefined ? all : { ...all, [key]: value };
    }, given) as Options)
  );
}

/** Validates `value` and returns the failures in the form that `check` reports. */
export const validationFailuresOf = (schema: z.ZodType, value: unknown): { property: string; reason: string }[] =>
  schema.safeParse(value).error?.issues.map((issue) => ({
    property: issue.path.join("."),
    // For an invalid record key, zod nests the actual issues one level down.
    reason: (issue.code === "invalid_key" ? issue.issues : [issue]).map(({ message }) => message).join("; "),
  })) ?? [];
