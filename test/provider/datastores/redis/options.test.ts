import { deepEqual, ok } from "node:assert/strict";
import { inspect } from "node:util";
import { optionsSchema } from "../../../../provider/datastores/redis/options";
import { validationFailuresOf, parseOrThrow } from "../../../../provider/document/inputs";

const problems = (value: object) => validationFailuresOf(optionsSchema, { vendor: "redis", ...value });
const refused = (key: string, value: unknown = "x") =>
  problems({ configuration: { [key]: value } }).some(({ property }) => property === `configuration.${key}`);

describe("redis options", () => {
  it("require only the vendor", () => {
    deepEqual(parseOrThrow(optionsSchema, { vendor: "valkey" }, "options"), {
      vendor: "valkey",
      persistence: "every-second",
      configuration: {},
    });
    deepEqual(
      validationFailuresOf(optionsSchema, {}).map(({ property }) => property),
      ["vendor"],
    );
  });

  const ours = "cannot be set, because this package or another argument controls it. Remove it";
  const noName = "must be a setting name as written in redis.conf, such as maxmemory-policy";
  const size = 'must be a size such as "512mb" or "2gb", as a string';
  const version =
    'must be a major version such as "7.0", as a string. Omit it to use the version that the image\'s package sources offer';
  for (const [wrong, property, reason] of [
    [{ vendor: "keydb" }, "vendor", 'must be "redis" or "valkey"'],
    [{ version: "7" }, "version", version],
    [{ version: 7.0 }, "version", version],
    [{ persistence: "never" }, "persistence", "must be one of every-second, always, snapshots"],
    [{ maxMemory: "lots" }, "maxMemory", size],
    [{ maxMemory: "0" }, "maxMemory", size],
    [{ maxMemory: 512 }, "maxMemory", size],
    [{ maxMemory: "50%" }, "maxMemory", size],
    [{ configuration: { "cluster-enabled": "no" } }, "configuration.cluster-enabled", ours],
    [{ configuration: { port: "6380" } }, "configuration.port", ours],
    [{ configuration: { "max memory": "5" } }, "configuration.max memory", noName],
    [{ configuration: { "maxclients 5\nport": "1" } }, "configuration.maxclients 5\nport", noName],
    [
      { configuration: { maxclients: "5\nport 6380" } },
      "configuration.maxclients",
      "cannot contain a NUL character or a line break",
    ],
    [{ configuration: { maxclients: null } }, "configuration.maxclients", "must be a string, a number or a boolean"],
    [{ configuration: "maxclients 5" }, "configuration", "must be an object whose keys are setting names"],
    [
      { configuration: { save: "900 1" } },
      "configuration.save",
      'cannot be set unless persistence is "snapshots". Remove it, or use that persistence mode',
    ],
    [
      { persistence: "snapshots", configuration: { "slave-priority": "5", "replica-priority": 6 } },
      "configuration.replica-priority",
      "cannot be set together with its alias slave-priority. Remove one of them",
    ],
    [
      { configuration: { timeout: 5, Timeout: 5 } },
      "configuration.Timeout",
      "cannot be set together with its alias timeout. Remove one of them",
    ],
  ] as const)
    it(`refuse ${inspect(wrong, { breakLength: Infinity, maxStringLength: 40 })}, naming the argument and the rule`, () =>
      deepEqual(problems(wrong), [{ property, reason }]));

  it("accept common settings", () => {
    for (const key of [
      "maxmemory-policy",
      "maxclients",
      "timeout",
      "io-threads",
      "client-output-buffer-limit",
      "notify-keyspace-events",
      "slowlog-log-slower-than",
      "cluster-node-timeout",
      "MaxClients",
      "bio_cpulist",
    ])
      ok(!refused(key), key);
    deepEqual(problems({ persistence: "snapshots", configuration: { save: "900 1 300 10" } }), []);
    for (const none of ["", '""', "''"]) deepEqual(problems({ configuration: { save: none } }), [], none);
    for (const value of ["512mb", "2gb", "1G", "100000000", "64k"])
      deepEqual(problems({ maxMemory: value }), [], value);
  });

  for (const key of [
    "cluster-enabled",
    "Cluster-Enabled",
    "port",
    "tls-port",
    "tls-auth-clients",
    "tls-cert-file",
    "bind",
    "dir",
    "appendonly",
    "appendfsync",
    "masterauth",
    "requirepass",
    "user",
    "aclfile",
    "rename-command",
    "replicaof",
    "slaveof",
    "maxmemory",
    "include",
    "loadmodule",
    "cluster-announce-ip",
    "cluster-replica-no-failover",
    "cluster-slave-no-failover",
    "enable-debug-command",
    "primaryauth",
    "primaryuser",
    "masteruser",
    "unixsocketgroup",
    "rdma-port",
  ])
    it(`refuse the setting ${key}`, () => ok(refused(key)));
});
