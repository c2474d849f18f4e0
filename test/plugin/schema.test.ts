import { deepEqual, equal, match } from "node:assert/strict";
import { schema, tokenOf, type Property } from "./schema";

/** Every argument, output and nested property, named like `Access.privateKey`. */
const properties: [string, Property][] = [
  ...Object.entries(schema.resources).map(([token, { inputProperties }]) => [token, inputProperties] as const),
  ...Object.entries({ ...schema.resources, ...schema.types }).map(([token, type]) => [token, type.properties] as const),
].flatMap(([token, own = {}]) =>
  Object.entries(own).map(([name, property]): [string, Property] => [`${token.split(":").at(-1)}.${name}`, property]),
);

const namesOf = (matches: (property: Property, name: string) => boolean): string[] =>
  properties.filter(([name, property]) => matches(property, name)).map(([name]) => name);

describe("the plugin's schema", () => {
  it("marks every property that is named like a credential as a secret, except those known to be public", () => {
    // This pattern is wider than the generator's rule, so that a new kind of credential fails here.
    const credential = /\.\w*(pass|key|secret|token|credential|licen[cs]e|connection)/i;
    deepEqual(namesOf(({ secret }, name) => credential.test(name) && !secret).sort(), [
      "Access.hostKeys",
      "Bastion.hostKey",
      "CassandraCluster.numTokens",
      "Packages.key",
      "S3.accessKey",
      "Swift.applicationCredentialId",
    ]);
  });

  it("accepts an Output for every secret, because the SDKs wrap secrets in one", () =>
    deepEqual(
      namesOf(({ secret, plain }) => Boolean(secret && plain)),
      [],
    ));

  it("has integers instead of floating-point numbers", () => {
    equal(schema.resources[tokenOf("GaleraCluster")]!.inputProperties.members!.type, "integer");
    equal(JSON.stringify(schema).includes('"type":"number"'), false);
  });

  it("has no type whose name ends in Args, because the SDKs append that", () =>
    deepEqual(JSON.stringify(schema).match(/:index:\w+Args\b/g), null));

  it("documents the defaults of own, inherited and nested arguments", () => {
    const { inputProperties } = schema.resources[tokenOf("RedisCluster")]!;
    match(inputProperties.replicasPerShard!.description!, /\n\nDefault: `1`/);
    match(inputProperties.deletionProtection!.description!, /\n\nDefault: `true`$/);
    match(schema.types[tokenOf("Bastion")]!.properties!.port!.description!, /\n\nDefault: `22`$/);
  });
});
