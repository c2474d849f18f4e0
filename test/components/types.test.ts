import { deepEqual, equal, ok } from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { AnalyzeResult } from "@pulumi/pulumi/provider/experimental/analyzer";
import * as ts from "typescript";
import * as components from "../../components";
import manifest from "../../package.json";
import { analyzeComponents, buildSchema } from "../../tools/schema";
import { golden } from "../support/goldens";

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
    read = analyzeComponents();
  });

  it("are read by Pulumi's own analyzer", () => deepEqual(Object.keys(read.components), names));

  it("match plugin/schema.json, which GOLDEN=1 updates", () =>
    golden(join(root, "plugin/schema.json"), `${JSON.stringify(buildSchema(read), undefined, 2)}\n`));

  it("document each component argument and its default", () => {
    for (const { name, inputs } of Object.values(read.components))
      for (const [key, input] of Object.entries(inputs)) ok(input.description, `${name}.${key} has no description`);
    // Pulumi's analyzer drops JSDoc tags, so read them from the source.
    const interfaces = ["arguments", "cassandra", "galera", "mongodb", "mongodbReplicaSet", "redis", "vertica"].flatMap(
      (file) => {
        const source = readFileSync(join(root, "components", `${file}.ts`), "utf8");
        return ts
          .createSourceFile(file, source, ts.ScriptTarget.Latest, true)
          .statements.filter(ts.isInterfaceDeclaration);
      },
    );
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

  it("only the folder plugin/ is a plugin, so Pulumi downloads none for a Node.js program", () => {
    equal("pulumi" in manifest, false);
    ok(!existsSync(join(root, "PulumiPlugin.yaml")));
    ok(existsSync(join(root, "plugin/PulumiPlugin.yaml")));
  });

  it("the module names stored in states keep resolving to the same files", () => {
    equal(manifest.name, "pulumi-openstack-datastores");
    deepEqual(
      [manifest.exports["."], manifest.exports["./provider"]],
      [`./${manifest.main}`, "./dist/provider/lifecycle.js"],
    );
  });
});
