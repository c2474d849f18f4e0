import { z } from "zod";
import {
  majorVersionSchema,
  mustBeMessage,
  packageSourceSchema,
  restartTriggerSchema,
  tuningSchema,
  upgradeTriggerSchema,
} from "../options";
import type { Role } from "./roles";

/** The mongod.conf settings that this package manages, each with the reason why users cannot set it. */
const managedSettings: [RegExp, string][] = [
  [
    /^net\.(port|bindIp|bindIpAll|ipv6|unixDomainSocket)/,
    "members, clients and this package depend on these addresses and ports",
  ],
  [/^net\.(tls|ssl)/, "this package manages the cluster's CA and certificates"],
  [
    /^security\.(authorization|keyFile|clusterAuthMode|transitionToAuth)/,
    "clients and members must always authenticate",
  ],
  [/^setParameter\.enableLocalhostAuthBypass$/, "it would allow access without a password"],
  [/^(replication\.replSetName|sharding\.)/, "members use it to find their cluster"],
  [
    /^storage\.(dbPath|directoryPerDB|engine|wiredTiger\.engineConfig\.directoryForIndexes)/,
    "this package depends on the location and layout of the data files",
  ],
  [/^(processManagement|systemLog\.(destination|path))/, "systemd runs MongoDB and collects its log in the journal"],
];

/** Returns the reason why this package manages a setting, or undefined if users may set it. */
export const whySettingIsReserved = (key: string): string | undefined =>
  managedSettings.find(([pattern]) => pattern.test(key))?.[1];

/**
 * The schema of the user's MongoDB settings for one role (config server, shard or router). Keys are dotted mongod.conf
 * names, such as `net.maxIncomingConnections`.
 */
const settings = z
  .record(
    z
      .string()
      .regex(/^[a-z][A-Za-z0-9]*(\.[A-Za-z][A-Za-z0-9]*)+$/, {
        error: "must be a dotted mongod.conf setting name, such as net.maxIncomingConnections",
      })
      .refine((key) => whySettingIsReserved(key) === undefined, {
        error: ({ input }) => `cannot be set, because ${whySettingIsReserved(String(input))}. Remove it`,
      }),
    z.union([z.string(), z.number(), z.boolean()], mustBeMessage("a string, a number or a boolean")),
    mustBeMessage("an object whose keys are setting names"),
  )
  .default({});

export const optionsSchema = z.strictObject({
  restartTrigger: restartTriggerSchema,
  upgradeTrigger: upgradeTriggerSchema,
  tuning: tuningSchema,
  vendor: z.enum(["mongodb", "percona"], mustBeMessage('"mongodb" or "percona"')).default("mongodb"),
  version: majorVersionSchema("8.0"),
  packages: packageSourceSchema,
  /** Set if the user accepts that writes to unsharded collections fail while a shard is removed. */
  shrinkMayBlockWrites: z.literal(true).optional(),
  configuration: z
    .strictObject(
      { config: settings, shard: settings, router: settings },
      mustBeMessage("an object with the keys config, shard and router"),
    )
    .default({ config: {}, shard: {}, router: {} }),
});

/** The options of a plain replica set. Its members have one role, so `configuration` holds their settings directly. */
export const replicaSetOptionsSchema = optionsSchema.extend({ configuration: settings });

export type Options = z.infer<typeof optionsSchema> | z.infer<typeof replicaSetOptionsSchema>;
export type Settings = z.infer<typeof settings>;

/** Returns the user's settings for the members of one role. */
export const settingsFor = ({ configuration }: Options, role: Role): Settings =>
  (role === "replica" ? configuration : configuration[role]) as Settings;

/** Returns the name of the argument that holds the settings of one role. */
export const settingsArgumentFor = (role: Role): string =>
  role === "replica" ? "configuration" : `configuration.${role}`;
