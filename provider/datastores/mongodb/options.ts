import { z } from "zod";
import { majorVersion, must, packages, restartTrigger, upgradeTrigger } from "../options";

/** Why the package itself decides a setting of mongod.conf. */
const ours: [RegExp, string][] = [
  [
    /^net\.(port|bindIp|bindIpAll|ipv6|unixDomainSocket)/,
    "members, clients and the package itself reach MongoDB there",
  ],
  [/^net\.(tls|ssl)/, "the cluster has an authority and certificates of its own"],
  [/^security\.(authorization|keyFile|clusterAuthMode|transitionToAuth)/, "clients and members log in"],
  [/^setParameter\.enableLocalhostAuthBypass$/, "nobody gets in without a password"],
  [/^(replication\.replSetName|sharding\.)/, "members find their cluster by it"],
  [
    /^storage\.(dbPath|directoryPerDB|engine|wiredTiger\.engineConfig\.directoryForIndexes)/,
    "the data lie where the package finds them",
  ],
  [/^(processManagement|systemLog\.(destination|path))/, "systemd runs MongoDB, and its journal has what it says"],
];

/** Why the package decides a setting; undefined where a user does. */
export const whyOurs = (key: string): string | undefined => ours.find(([pattern]) => pattern.test(key))?.[1];

/** Settings of the members of one role, by their names in mongod.conf with dots between the parts. */
const settings = z
  .record(
    z
      .string()
      .regex(/^[a-z][A-Za-z0-9]*(\.[A-Za-z][A-Za-z0-9]*)+$/, {
        error: "is not the name of a setting: give one with dots, such as net.maxIncomingConnections",
      })
      .refine((key) => whyOurs(key) === undefined, {
        error: ({ input }) => `is set by the package itself: leave it out; ${whyOurs(String(input))}`,
      }),
    z.union(
      [z.string(), z.number(), z.boolean()],
      must("the setting's value, as a string, a number, or true or false"),
    ),
    must("an object with the names of settings for keys"),
  )
  .default({});

export const options = z.strictObject({
  restartTrigger,
  upgradeTrigger,
  vendor: z.enum(["mongodb", "percona"], must('"mongodb" or "percona"')).default("mongodb"),
  version: majorVersion("8.0"),
  packages,
  configuration: z
    .strictObject(
      { config: settings, shard: settings, router: settings },
      must("an object with config, shard and router"),
    )
    .default({ config: {}, shard: {}, router: {} }),
});
export type Options = z.infer<typeof options>;
