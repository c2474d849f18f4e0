import { deepEqual, equal, match } from "node:assert/strict";
import { parse as yaml } from "yaml";
import {
  deriveProviderRoleLogins,
  renderCassandraYaml,
  renderRackProperties,
} from "../../../../provider/datastores/cassandra/configuration";
import { optionsSchema } from "../../../../provider/datastores/cassandra/options";
import { seedsForMember } from "../../../../provider/datastores/cassandra/seeds";
import { validationFailuresOf } from "../../../../provider/document/inputs";

const members = [1, 2, 3, 4].map((number) => ({
  name: `shop-${number}`,
  address: `192.0.2.${number}`,
  server: `s${number}`,
  volume: `v${number}`,
}));
const authority = { certificate: "CERTIFICATE", key: "KEY" };
const given = { racks: ["az1", "az2"], configuration: { compaction_throughput: "64MiB/s" } };
const spec = { owner: { project: "p", stack: "s", cluster: "shop" }, members, options: optionsSchema.parse(given) };
interface Settings {
  [setting: string]: unknown;
  seed_provider: [{ parameters: [{ seeds: string }] }];
  server_encryption_options: object;
  client_encryption_options: object;
}
const settings = (name: string, hasData: boolean) => {
  const self = members.find((member) => member.name === name)!;
  return yaml(renderCassandraYaml(spec, self, authority, seedsForMember(members, self, hasData))) as Settings;
};
const seedsIn = ({ seed_provider: [{ parameters }] }: Settings) => parameters[0];

describe("the settings of a Cassandra member", () => {
  it("include the user's configuration, internode and client TLS, and a synced commit log", () => {
    const all = settings("shop-2", true);
    equal(all.compaction_throughput, "64MiB/s");
    equal(all.listen_address, "192.0.2.2");
    equal(all.commitlog_sync, "group");
    match(JSON.stringify(all.server_encryption_options), /"internode_encryption":"all"/);
    match(JSON.stringify(all.client_encryption_options), /"enabled":true,"optional":false/);
    equal(all.authenticator, "PasswordAuthenticator");
  });

  it("list up to three seeds, and include the member itself only once it has data", () => {
    deepEqual(seedsIn(settings("shop-2", false)), { seeds: "192.0.2.1:7000,192.0.2.3:7000" });
    deepEqual(seedsIn(settings("shop-2", true)), { seeds: "192.0.2.1:7000,192.0.2.2:7000,192.0.2.3:7000" });
    deepEqual(seedsIn(settings("shop-4", true)), { seeds: "192.0.2.1:7000,192.0.2.2:7000,192.0.2.3:7000" });
  });

  it("assign members to racks round-robin, by the number in their names", () =>
    deepEqual(
      members.map(({ name }) => renderRackProperties(spec.options, name)),
      ["az1", "az2", "az1", "az2"].map((rack) => `dc=dc1\nrack=${rack}\n`),
    ));

  it("contain no key or password", () => {
    const text = renderCassandraYaml(spec, members[0]!, authority, members);
    equal(text.includes("KEY"), false);
    equal(text.includes(deriveProviderRoleLogins(authority)[0]!.password), false);
  });

  it("are rejected if the package manages them or they are invalid", () => {
    const wrong = (value: object) =>
      validationFailuresOf(optionsSchema, { ...given, ...value }).map(({ property }) => property);
    deepEqual(wrong({ configuration: { seed_provider: [] } }), ["configuration.seed_provider"]);
    for (const key of ["commitlog_directory", "partitioner", "cluster_name"])
      deepEqual(wrong({ configuration: { [key]: "other" } }), [`configuration.${key}`]);
    deepEqual(wrong({ configuration: { commitlog_sync: "periodic" } }), []);
    deepEqual(wrong({ heap: "lots", numTokens: 0 }), ["numTokens", "heap"]);
    deepEqual(wrong({ packages: { source: "http://example.org", key: "x" } }), ["packages.source", "packages.key"]);
    match(
      validationFailuresOf(optionsSchema, { ...given, configuration: { num_tokens: 4 } })[0]!.reason,
      /cannot be set, because this package manages it: .*numTokens.*Remove it/,
    );
  });
});
