import { deepEqual, equal, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Analyzer, type AnalyzeResult } from "@pulumi/pulumi/provider/experimental/analyzer";
import * as ts from "typescript";
import * as components from "../../components";
import manifest from "../../package.json";

const root = dirname(dirname(__dirname));

/**
 * Pulumi derives components for other languages from their types, so those languages cannot use a type that it fails to
 * read.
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

  it("document each component argument and its default", () => {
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

  it("define enumerations as objects of strings, so users can write plain strings", () => {
    equal(components.GaleraVendor.MariaDB, "mariadb");
    for (const name of ["Locality", "Unsafe"] as const)
      deepEqual(
        read.typeDefinitions[name]!.enum!.map(({ value }) => value),
        Object.values(components[name]),
      );
  });

  it("the package is not a plugin, so Pulumi must not try to download it", () => {
    equal("pulumi" in manifest, false);
    ok(!manifest.files.some((file) => /PulumiPlugin/.test(file)));
  });

  it("the module names stored in states keep resolving to the same files", () => {
    equal(manifest.name, "pulumi-openstack-datastores");
    deepEqual(
      [manifest.exports["."], manifest.exports["./provider"]],
      [`./${manifest.main}`, "./dist/provider/lifecycle.js"],
    );
  });
});
