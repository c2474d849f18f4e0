import { deepEqual, equal, match } from "node:assert/strict";
import { parse as yaml } from "yaml";
import {
  providerAccounts,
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

describe("Cassandra's settings of a member", () => {
  it("are a cassandra.yaml, with what the user gave, TLS at both ends, and each write on the disk", () => {
    const all = settings("shop-2", true);
    equal(all.compaction_throughput, "64MiB/s");
    equal(all.listen_address, "192.0.2.2");
    equal(all.commitlog_sync, "group");
    match(JSON.stringify(all.server_encryption_options), /"internode_encryption":"all"/);
    match(JSON.stringify(all.client_encryption_options), /"enabled":true,"optional":false/);
    equal(all.authenticator, "PasswordAuthenticator");
  });

  it("name three seeds, and a member itself only once it has data", () => {
    deepEqual(seedsIn(settings("shop-2", false)), { seeds: "192.0.2.1:7000,192.0.2.3:7000" });
    deepEqual(seedsIn(settings("shop-2", true)), { seeds: "192.0.2.1:7000,192.0.2.2:7000,192.0.2.3:7000" });
    deepEqual(seedsIn(settings("shop-4", true)), { seeds: "192.0.2.1:7000,192.0.2.2:7000,192.0.2.3:7000" });
  });

  it("put members into racks in turn, by the number in their names", () =>
    deepEqual(
      members.map(({ name }) => renderRackProperties(spec.options, name)),
      ["az1", "az2", "az1", "az2"].map((rack) => `dc=dc1\nrack=${rack}\n`),
    ));

  it("have no key and no password in them", () => {
    const text = renderCassandraYaml(spec, members[0]!, authority, members);
    equal(text.includes("KEY"), false);
    equal(text.includes(providerAccounts(authority)[0]!.password), false);
  });

  it("are refused where they are the package's own, or cannot be", () => {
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
