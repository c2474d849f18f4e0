import { z } from "zod";
import { majorVersion, must, packages, restartTrigger, upgradeTrigger } from "../options";

/** Why the package itself decides a setting of cassandra.yaml. */
const ours: [RegExp, string][] = [
  [/^(cluster_name|seed_provider|endpoint_snitch|initial_token|auto_bootstrap)$/, "members find their ring by it"],
  [/^(num_tokens|allocate_tokens_.*|partitioner)$/, "it decides where rows lie, and never changes: see `numTokens`"],
  [/(_directory|_directories)$/, "the data lie on the member's volume, where the package finds them"],
  [
    /^(listen_|rpc_address|rpc_interface|broadcast_|storage_port|ssl_storage_port|native_transport_port|start_native_)/,
    "members, clients and the package itself reach Cassandra there",
  ],
  [/^(authenticator|authorizer|role_manager|network_authorizer|cidr_authorizer)/, "clients log in with a password"],
  [/_encryption_options$/, "the cluster has an authority and certificates of its own"],
];

/** Why the package decides a setting; undefined where a user does. */
export const whyOurs = (key: string): string | undefined => ours.find(([pattern]) => pattern.test(key))?.[1];

const heap = must('a size such as "512M" or "8G", as a string');

/** The size of a heap in MiB. */
export const mibOf = (size: string): number => parseInt(size, 10) * (size.endsWith("G") ? 1024 : 1);

export const options = z.strictObject({
  restartTrigger,
  upgradeTrigger,
  version: majorVersion("5.0"),
  dataCenter: z
    .string()
    .regex(/^[A-Za-z][\w-]{0,39}$/, must("a word, such as dc1"))
    .default("dc1"),
  /** The racks, in the order in which members are dealt to them. */
  racks: z.array(z.string()).min(1),
  numTokens: z.number(must("a whole number, 1 to 256")).int().min(1).max(256).default(16),
  heap: z
    .string(heap)
    .regex(/^[1-9]\d*[MG]$/, heap)
    .optional(),
  packages,
  configuration: z
    .record(
      z
        .string()
        .regex(/^[a-z][a-z0-9_]{0,79}$/, {
          error: "is not the name of a setting of cassandra.yaml: give one as it stands there",
        })
        .refine((key) => whyOurs(key) === undefined, {
          error: ({ input }) => `is set by the package itself: leave it out; ${whyOurs(String(input))}`,
        }),
      z.json(),
      must("an object with the names of settings for keys"),
    )
    .default({}),
});
export type Options = z.infer<typeof options>;
