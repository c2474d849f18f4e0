import { z } from "zod";
import {
  majorVersionSchema,
  mustBeMessage,
  packageSourceSchema,
  restartTriggerSchema,
  tuningSchema,
  upgradeTriggerSchema,
} from "../options";

/** The cassandra.yaml settings that this package manages, each with the reason why users cannot set it. */
const reservedSettings: [RegExp, string][] = [
  [/^(cluster_name|seed_provider|endpoint_snitch|initial_token|auto_bootstrap)$/, "members use it to find their ring"],
  [/^(num_tokens|allocate_tokens_.*|partitioner)$/, "it determines data placement (see `numTokens`)"],
  [/(_directory|_directories)$/, "the data must stay at a known path on the member's volume"],
  [
    /^(listen_|rpc_address|rpc_interface|broadcast_|storage_port|ssl_storage_port|native_transport_port|start_native_)/,
    "members, clients and this package rely on these addresses and ports",
  ],
  [
    /^(authenticator|authorizer|role_manager|network_authorizer|cidr_authorizer)/,
    "clients must log in with a password",
  ],
  [/_encryption_options$/, "the cluster uses its own CA and certificates"],
];

/** Returns the reason why users cannot set a setting, or undefined if they can. */
export const reservedSettingReason = (key: string): string | undefined =>
  reservedSettings.find(([pattern]) => pattern.test(key))?.[1];

const heapError = mustBeMessage('a size such as "512M" or "8G", as a string');

/** Converts a heap size such as "8G" to MiB. */
export const heapSizeInMib = (size: string): number => parseInt(size, 10) * (size.endsWith("G") ? 1024 : 1);

export const optionsSchema = z.strictObject({
  restartTrigger: restartTriggerSchema,
  upgradeTrigger: upgradeTriggerSchema,
  tuning: tuningSchema,
  version: majorVersionSchema("5.0"),
  dataCenter: z
    .string()
    .regex(/^[A-Za-z][\w-]{0,39}$/, mustBeMessage("a word, such as dc1"))
    .default("dc1"),
  /** The racks. Members are assigned to them round-robin, in this order. */
  racks: z.array(z.string()).min(1),
  numTokens: z.number(mustBeMessage("a whole number, 1 to 256")).int().min(1).max(256).default(16),
  heap: z
    .string(heapError)
    .regex(/^[1-9]\d*[MG]$/, heapError)
    .optional(),
  packages: packageSourceSchema,
  /** The keyspaces and tables whose `gc_grace_seconds` do not limit how long a member may be down. */
  gcGraceExemptions: z
    .array(
      z
        .string()
        .regex(/^\w{1,48}(\.\w{1,222})?$/, mustBeMessage("a keyspace or a table, such as reaper_db or shop.sessions")),
      mustBeMessage("a list of keyspaces and tables"),
    )
    .optional(),
  configuration: z
    .record(
      z
        .string()
        .regex(/^[a-z][a-z0-9_]{0,79}$/, {
          error: "must be a setting name, spelled as in cassandra.yaml",
        })
        .refine((key) => reservedSettingReason(key) === undefined, {
          error: ({ input }) =>
            `cannot be set, because this package manages it: ${reservedSettingReason(String(input))}. Remove it`,
        }),
      z.json(),
      mustBeMessage("an object whose keys are setting names"),
    )
    .default({}),
});
export type Options = z.infer<typeof optionsSchema>;
