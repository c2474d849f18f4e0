import { deepEqual, equal, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { ESLint } from "eslint";
import { globSync } from "glob";
import { parse } from "yaml";

const root = dirname(__dirname);

describe("import rules", function () {
  this.timeout(120_000);
  // Loading the types takes long. tools/check.test.ts tests the two rules that need them.
  const withoutTypes: ESLint.Options = {
    cwd: root,
    overrideConfig: {
      files: ["**/*.ts"],
      languageOptions: { parserOptions: { projectService: false } },
      rules: Object.fromEntries(
        ["no-floating-promises", "no-misused-promises"].map((rule) => [`@typescript-eslint/${rule}`, "off"]),
      ),
    },
  };
  const untyped = new ESLint(withoutTypes);
  const rules = async (file: string, text: string) =>
    (await untyped.lintText(`${text}\n`, { filePath: join(root, file) }))[0]!.messages.map(
      ({ ruleId, message }) => `${ruleId ?? "parse"}: ${message}`,
    );
  const forbids = (file: string, text: string, rule: RegExp) =>
    it(`${file} may not \`${text}\``, async () => {
      const found = await rules(file, text);
      ok(
        found.some((each) => rule.test(each)),
        found.join("\n") || "nothing was reported",
      );
    });
  const allows = (file: string, text: string) =>
    it(`${file} may \`${text}\``, async () =>
      deepEqual(
        (await rules(file, text)).filter((each) => each.includes("no-restricted")),
        [],
      ));
  const rule = (message: string) => new RegExp(`no-restricted-imports.*${message}`, "s");
  const value = (module: string) => `import * as it from "${module}"; export { it };`;

  describe("components may import only provider/index", () => {
    const message = rule("components may import only");
    for (const module of [
      "../provider/lifecycle",
      "../provider/document/inputs",
      "../provider/guest/ssh",
      "../provider/datastores/galera",
    ])
      forbids("components/galera.ts", value(module), message);
    forbids(
      "components/members.ts",
      'import type { Inputs } from "../provider/document/inputs"; export type { Inputs };',
      message,
    );
    forbids("components/rules.ts", value("../provider/document/inputs"), message);
    allows("components/galera.ts", value("../provider"));
  });

  describe("the plugin may import only the public components", () => {
    for (const module of ["../components/galera", "../provider", "../cli/stack"])
      forbids("plugin/serve.ts", value(module), rule("the plugin may import only the public components"));
    allows("plugin/serve.ts", value("../components"));
  });

  describe("the serialized provider stub must not import local modules", () => {
    for (const module of ["./lifecycle", "./document/unknowns"])
      forbids("provider/index.ts", value(module), rule("the serialized provider stub must not import local modules"));
    allows("provider/index.ts", value("@pulumi/pulumi"));
  });

  describe("the command line is read-only and independent of the datastore", () => {
    for (const module of ["../components", "../provider", "../provider/lifecycle"])
      forbids("cli/status.ts", value(module), rule("the command line must not change a cluster"));
    for (const module of [
      "../provider/guest/ssh",
      "../provider/guest/guests",
      "../provider/datastores/galera",
      "../provider/datastores/galera/sql",
    ])
      forbids("cli/status.ts", value(module), rule("reaches guests through provider/run/connect"));
    for (const module of [
      "../provider/run/connect",
      "../provider/run/reconcile",
      "../provider/guest/lease",
      "../provider/datastores",
      "../provider/datastores/datastore",
      "commander",
    ])
      allows("cli/status.ts", value(module));
  });

  describe("one place for each library", () => {
    for (const [module, home, message] of [
      ["node-ssh", "provider/guest/ssh.ts", "only provider/guest/ssh.ts and commands.ts talk SSH"],
      ["zod", "provider/document/inputs.ts", "schemas live in provider/document, options.ts and components/rules.ts"],
      ["ejs", "provider/member/template.ts", "files are rendered by provider/member/template.ts"],
    ] as const) {
      for (const file of [
        "cli/stack.ts",
        "components/galera.ts",
        "provider/lifecycle.ts",
        "provider/guest/volume.ts",
        "provider/run/reconcile.ts",
        "provider/datastores/galera/observe.ts",
        "provider/datastores/galera/plan.ts",
        "provider/index.ts",
      ])
        forbids(file, value(module), rule(message));
      allows(home, value(module));
    }
    forbids("provider/member/template.ts", value("zod"), rule("schemas live in"));
    forbids("provider/document/inputs.ts", value("node-ssh"), rule("talk SSH"));
    forbids("provider/guest/ssh.ts", value("zod/v4"), rule("schemas live in"));
    for (const file of ["provider/datastores/galera/options.ts", "components/rules.ts"]) allows(file, value("zod"));
  });

  describe("a layer may import only lower layers", () => {
    const layers = [
      "document",
      "planning",
      "security",
      "cloud",
      "guest",
      "member",
      "datastores",
      "core",
      "run",
      "preview",
    ];
    const beside: Record<string, string> = { cloud: "guest", guest: "cloud", run: "preview", preview: "run" };
    layers.forEach((layer, index) => {
      const rule = new RegExp(`provider/${layer} may import only lower layers: document < planning`);
      const file = layer === "datastores" ? "provider/datastores/galera/observe.ts" : `provider/${layer}/any.ts`;
      const up = layer === "datastores" ? "../.." : "..";
      for (const other of [...layers.slice(index + 1), beside[layer], "lifecycle", "index"])
        if (other) forbids(file, value(`${up}/${other}`), rule);
      // Planners have stricter rules.
      if (layer !== "planning")
        for (const other of [...layers.slice(0, index), "errors", "waiting"])
          if (other !== beside[layer]) allows(file, value(`${up}/${other}${layers.includes(other) ? "/any" : ""}`));
    });
    allows("provider/preview/earlyChecks.ts", 'import type { Before } from "../index"; export type { Before };');
  });

  describe("guests are reached in one place", () => {
    for (const module of ["../guest/ssh", "../guest/guests"])
      forbids("provider/run/reconcile.ts", value(module), rule("reconcile must not import"));
    for (const module of ["../../guest/ssh", "../../guest/guests", "../../guest/lease"])
      forbids("provider/datastores/galera/observe.ts", value(module), rule("must use the Guest interface"));
    for (const module of ["../../guest/guest", "../../guest/volume", "../../planning/step", "../datastore", "./plan"])
      allows("provider/datastores/galera/observe.ts", value(module));
  });

  describe("a datastore never imports another", () => {
    for (const module of ["../redis", "../redis/plan", "..", "../index", "../../datastores/redis"])
      forbids("provider/datastores/galera/observe.ts", value(module), rule("a datastore never imports another"));
    for (const module of ["../../redis", "../../redis/plan", "../..", "../../index"])
      forbids("provider/datastores/galera/actions/start.ts", value(module), rule("a datastore never imports another"));
    for (const module of ["../status", "../../datastore", "../accounts/mariadb"])
      allows("provider/datastores/galera/actions/start.ts", value(module));
  });

  describe("a planner is pure", () => {
    const message = rule("a planner is pure");
    for (const module of [
      "node:fs",
      "node:timers/promises",
      "execa",
      "../../guest/guest",
      "../../member/template",
      "./observe",
      "./actions/handlers",
      "./sql",
      "@pulumi/pulumi",
      "../../run/reconcile",
      "../redis/plan",
    ])
      for (const file of ["plan", "rules", "recovery/decision", "status", "model"])
        forbids(`provider/datastores/galera/${file}.ts`, value(module), message);
    for (const module of [
      "../../errors",
      "../../planning/step",
      "../../planning/shutdown",
      "../../planning/spec",
      "../../security/authorities",
      "../../member/planContext",
      "../../member/rules",
      "../../member/membership",
      "./model",
      "./options",
      "./rules",
      "./status",
    ])
      allows("provider/datastores/galera/plan.ts", value(module));
    for (const file of [
      "member/planContext",
      "member/rules",
      "member/membership",
      "planning/step",
      "planning/shutdown",
      "security/authorities",
    ])
      forbids(`provider/${file}.ts`, value("node:fs"), message);
  });

  describe("preflight checks do no I/O", () => {
    for (const module of ["node:fs", "../guest/machine", "../errors"])
      for (const file of ["provider/member/preflight/clock.ts", "provider/run/findings.ts"])
        forbids(file, value(module), rule("preflight checks do no I/O"));
    allows(
      "provider/member/preflight/clock.ts",
      'import type { Needs } from "../../guest/machine"; export type { Needs };',
    );
    allows("provider/run/findings.ts", value("../member/preflight"));
    for (const module of ["../guest/ssh", "./reconcile"])
      forbids(
        "provider/run/preflight.ts",
        value(module),
        rule("preflight may access guests only through guest/machine"),
      );
    allows("provider/run/preflight.ts", value("../guest/machine"));
  });

  describe("requirement checks do no I/O", () => {
    for (const module of [
      "node:fs",
      "zod",
      "../index",
      "../lifecycle",
      "../run/reconcile",
      "../datastores",
      "../guest/machine",
      "../../components/cloud",
    ])
      forbids("provider/preview/requirements.ts", value(module), rule("requirement checks do no I/O"));
    for (const module of ["./refusals", "../document/servers", "../document/unknowns"])
      allows("provider/preview/requirements.ts", value(module));
    allows("provider/preview/requirements.ts", 'import type { Facts } from "../index"; export type { Facts };');
  });

  describe("options.ts must contain only a schema", () => {
    for (const module of ["../../guest/guest", "../../errors", "../redis/options"])
      forbids("provider/datastores/galera/options.ts", value(module), rule("must contain only a schema"));
    allows("provider/datastores/galera/options.ts", value("../options"));
  });

  describe("all code", () => {
    forbids("provider/lifecycle.ts", "export const x: any = 1;", /no-explicit-any/);
    forbids("provider/lifecycle.ts", 'export const x = require("zod");', /no-require-imports/);
    for (const file of [
      "provider/lifecycle.ts",
      "provider/datastores/galera/plan.ts",
      "components/galera.ts",
      "cli/program.ts",
    ])
      forbids(file, 'export const x = () => import("ejs");', /no-restricted-syntax/);
    forbids("provider/lifecycle.ts", "export const x = (a: string) => `${a && `${a}!`}`;", /no template in a template/);
    for (const [part, message] of [
      ['...(a ? ["b"] : [])', /no spread of a condition/],
      ['...(a && ["b"])', /no spread of a condition/],
      ['a ? "b" : c ? "d" : "e"', /no-nested-ternary/],
    ] as const)
      forbids("cli/program.ts", `export const x = (a: string, c: string) => [${part}];`, message);
    allows("provider/lifecycle.ts", 'export const x = () => import("./run");');
    forbids("provider/lifecycle.ts", 'export { converge } from "./run/converge";', /a preview does not load/);
    allows("provider/guest/ssh.ts", 'export const x = () => import("node-ssh");');
    forbids("provider/guest/ssh.ts", 'export const x = () => import("../plan");', /only packages may be loaded late/);
  });

  it("the project's own Pulumi.yaml runs the example, with its settings", () => {
    const [ours, example] = ["Pulumi.yaml", "examples/galera/Pulumi.yaml"].map(
      (file) => parse(readFileSync(join(root, file), "utf8")) as { main?: string; config: object },
    );
    deepEqual([ours!.main, ours!.config], ["examples/galera", example!.config]);
  });

  it("are never switched off in cli, components or provider without a reason", async () => {
    const sources = globSync("{cli,components,provider}/**/*.ts", { cwd: root, absolute: true });
    const withDirectives = sources.filter((file) => readFileSync(file, "utf8").includes("eslint-disable"));
    ok(withDirectives.length > 0);
    const results = await untyped.lintFiles(withDirectives);
    equal(
      results.flatMap(({ suppressedMessages }) =>
        suppressedMessages.filter(({ suppressions }) =>
          suppressions.some(({ kind, justification }) => kind === "directive" && !justification),
        ),
      ).length,
      0,
    );
  });
});
