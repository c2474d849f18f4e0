import { deepEqual, equal, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Analyzer, type AnalyzeResult } from "@pulumi/pulumi/provider/experimental/analyzer";
import * as ts from "typescript";
import * as components from "../../components";
import manifest from "../../package.json";

const root = dirname(dirname(__dirname));

/**
 * Pulumi reads components for other languages from their types: what it cannot read there is closed to them for ever.
 */
describe("public types", function () {
  this.timeout(120_000);
  let read: AnalyzeResult;
  const names = Object.entries(components)
    .filter(([, each]) => typeof each === "function")
    .map(([name]) => name);
  before(() => {
    read = new Analyzer(
      root,
      "pulumi-openstack-datastores",
      { name: "pulumi-openstack-datastores", main: "components/index.ts" },
      new Set(names),
    ).analyze();
  });

  it("are read by Pulumi's own analyzer", () => deepEqual(Object.keys(read.components), names));

  it("each argument of a component says what it is and its default", () => {
    for (const { name, inputs } of Object.values(read.components))
      for (const [key, input] of Object.entries(inputs)) ok(input.description, `${name}.${key} has no description`);
    // Pulumi's analyzer drops JSDoc tags, so read them from the source.
    const interfaces = ["arguments", "cassandra", "galera", "mongodb", "redis", "vertica"].flatMap((file) => {
      const source = readFileSync(join(root, "components", `${file}.ts`), "utf8");
      return ts
        .createSourceFile(file, source, ts.ScriptTarget.Latest, true)
        .statements.filter(ts.isInterfaceDeclaration);
    });
    for (const { name, members } of interfaces)
      for (const member of members.filter(({ questionToken }) => questionToken))
        ok(
          ts.getJSDocTags(member).some(({ tagName, comment }) => tagName.text === "default" && comment),
          `${name.text}.${member.name!.getText()} has no @default tag`,
        );
  });

  it("enumerations are objects of words, which users may write as plain strings", () => {
    equal(components.GaleraVendor.MariaDB, "mariadb");
    for (const name of ["Locality", "Unsafe"] as const)
      deepEqual(
        read.typeDefinitions[name]!.enum!.map(({ value }) => value),
        Object.values(components[name]),
      );
  });

  it("the package is no plugin: Pulumi must try no download of it", () => {
    equal("pulumi" in manifest, false);
    ok(!manifest.files.some((file) => /PulumiPlugin/.test(file)));
  });

  it("the names that states hold lead to the same places for ever", () => {
    equal(manifest.name, "pulumi-openstack-datastores");
    deepEqual(
      [manifest.exports["."], manifest.exports["./provider"]],
      [`./${manifest.main}`, "./dist/provider/lifecycle.js"],
    );
  });
});
