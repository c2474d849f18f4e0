import { deepEqual, equal, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { ESLint } from "eslint";
import { globSync } from "glob";
import { parse } from "yaml";

const root = dirname(__dirname);

describe("laws", function () {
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
  const breaks = (file: string, text: string, law: RegExp) =>
    it(`${file} may not \`${text}\``, async () => {
      const found = await rules(file, text);
      ok(
        found.some((each) => law.test(each)),
        found.join("\n") || "nothing was reported",
      );
    });
  const keeps = (file: string, text: string) =>
    it(`${file} may \`${text}\``, async () =>
      deepEqual(
        (await rules(file, text)).filter((each) => each.includes("no-restricted")),
        [],
      ));
  const law = (words: string) => new RegExp(`no-restricted-imports.*${words}`, "s");
  const value = (module: string) => `import * as it from "${module}"; export { it };`;

  describe("components know the door, provider/index, and nothing behind it", () => {
    const words = law("components know the door");
    for (const module of [
      "../provider/lifecycle",
      "../provider/document/inputs",
      "../provider/guest/ssh",
      "../provider/datastores/galera",
    ])
      breaks("components/galera.ts", value(module), words);
    breaks(
      "components/members.ts",
      'import type { Inputs } from "../provider/document/inputs"; export type { Inputs };',
      words,
    );
    breaks("components/rules.ts", value("../provider/document/inputs"), words);
    keeps("components/galera.ts", value("../provider"));
  });

  describe("the door captures nothing", () => {
    for (const module of ["./lifecycle", "./document/unknowns"])
      breaks("provider/index.ts", value(module), law("the door captures nothing"));
    keeps("provider/index.ts", value("@pulumi/pulumi"));
  });

  describe("the command line looks, and knows no kind of database", () => {
    for (const module of ["../components", "../provider", "../provider/lifecycle"])
      breaks("cli/status.ts", value(module), law("the command line looks, and changes no cluster"));
    for (const module of [
      "../provider/guest/ssh",
      "../provider/guest/guests",
      "../provider/datastores/galera",
      "../provider/datastores/galera/sql",
    ])
      breaks("cli/status.ts", value(module), law("reaches guests through provider/run/reach"));
    for (const module of [
      "../provider/run/reach",
      "../provider/run/reconcile",
      "../provider/guest/lease",
      "../provider/datastores",
      "../provider/datastores/datastore",
      "commander",
    ])
      keeps("cli/status.ts", value(module));
  });

  describe("one place for each library", () => {
    for (const [module, home, words] of [
      ["node-ssh", "provider/guest/ssh.ts", "only provider/guest/ssh.ts and commands.ts talk SSH"],
      ["zod", "provider/document/inputs.ts", "schemas live in inputs.ts, options.ts and components/rules.ts"],
      ["ejs", "provider/member/template.ts", "files are rendered by provider/member/template.ts"],
    ] as const) {
      for (const file of [
        "cli/stack.ts",
        "components/galera.ts",
        "provider/lifecycle.ts",
        "provider/guest/volume.ts",
        "provider/run/reconcile.ts",
        "provider/datastores/galera/steps.ts",
        "provider/datastores/galera/plan.ts",
        "provider/index.ts",
      ])
        breaks(file, value(module), law(words));
      keeps(home, value(module));
    }
    breaks("provider/member/template.ts", value("zod"), law("schemas live in"));
    breaks("provider/document/inputs.ts", value("node-ssh"), law("talk SSH"));
    breaks("provider/guest/ssh.ts", value("zod/v4"), law("schemas live in"));
    for (const file of ["provider/datastores/galera/options.ts", "components/rules.ts"]) keeps(file, value("zod"));
  });

  describe("a room imports only what stands before it", () => {
    const rooms = ["document", "planning", "security", "cloud", "guest", "member", "datastores", "run", "preview"];
    const beside: Record<string, string> = { cloud: "guest", guest: "cloud", run: "preview", preview: "run" };
    rooms.forEach((room, index) => {
      const law = new RegExp(`provider/${room} imports only what stands before it: document < planning`);
      const file = room === "datastores" ? "provider/datastores/galera/steps.ts" : `provider/${room}/any.ts`;
      const up = room === "datastores" ? "../.." : "..";
      for (const other of [...rooms.slice(index + 1), beside[room], "lifecycle", "index"])
        if (other) breaks(file, value(`${up}/${other}`), law);
      // What planners may import is less.
      if (room !== "planning")
        for (const other of [...rooms.slice(0, index), "errors", "eventually"])
          if (other !== beside[room]) keeps(file, value(`${up}/${other}${rooms.includes(other) ? "/any" : ""}`));
    });
    keeps("provider/preview/before.ts", 'import type { Before } from "../index"; export type { Before };');
  });

  describe("guests are reached in one place", () => {
    for (const module of ["../guest/ssh", "../guest/guests"])
      breaks("provider/run/reconcile.ts", value(module), law("reconcile knows datastores"));
    for (const module of ["../../guest/ssh", "../../guest/guests", "../../guest/lease"])
      breaks("provider/datastores/galera/steps.ts", value(module), law("a datastore knows guests through guest/guest"));
    for (const module of ["../../guest/guest", "../../guest/volume", "../../planning/step", "../datastore", "./plan"])
      keeps("provider/datastores/galera/steps.ts", value(module));
  });

  describe("a datastore never imports another", () => {
    for (const module of ["../redis", "../redis/plan", "..", "../index", "../../datastores/redis"])
      breaks("provider/datastores/galera/steps.ts", value(module), law("a datastore never imports another"));
  });

  describe("a planner is pure", () => {
    const words = law("a planner is pure");
    for (const module of [
      "node:fs",
      "node:timers/promises",
      "execa",
      "../../guest/guest",
      "../../member/template",
      "./observe",
      "./steps",
      "./sql",
      "@pulumi/pulumi",
      "../../run/reconcile",
      "../redis/plan",
    ])
      for (const file of ["plan", "rules", "decision", "sight", "memory"])
        breaks(`provider/datastores/galera/${file}.ts`, value(module), words);
    for (const module of [
      "../../errors",
      "../../planning/step",
      "../../planning/stopping",
      "../../planning/topology",
      "../../security/authorities",
      "../../member/outlook",
      "../../member/rules",
      "../../member/situation",
      "./memory",
      "./options",
      "./rules",
      "./sight",
    ])
      keeps("provider/datastores/galera/plan.ts", value(module));
    for (const file of [
      "member/outlook",
      "member/rules",
      "member/situation",
      "planning/step",
      "planning/stopping",
      "security/authorities",
    ])
      breaks(`provider/${file}.ts`, value("node:fs"), words);
  });

  describe("what is found is judged, not gathered", () => {
    for (const module of ["node:fs", "../guest/machine", "../errors"])
      for (const file of ["provider/member/demands/clock.ts", "provider/run/findings.ts"])
        breaks(file, value(module), law("what is found is judged"));
    keeps(
      "provider/member/demands/clock.ts",
      'import type { Needs } from "../../guest/machine"; export type { Needs };',
    );
    keeps("provider/run/findings.ts", value("../member/demands"));
    for (const module of ["../guest/ssh", "./reconcile"])
      breaks("provider/run/preflight.ts", value(module), law("a preflight knows guests through guest/machine"));
    keeps("provider/run/preflight.ts", value("../guest/machine"));
  });

  describe("what is required is judged, not gathered", () => {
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
      breaks("provider/preview/requirements.ts", value(module), law("what is required is judged"));
    for (const module of ["./refusals", "../document/servers", "../document/unknowns"])
      keeps("provider/preview/requirements.ts", value(module));
    keeps("provider/preview/requirements.ts", 'import type { Facts } from "../index"; export type { Facts };');
  });

  describe("options are a schema and nothing else", () => {
    for (const module of ["../../guest/guest", "../../errors", "../redis/options"])
      breaks("provider/datastores/galera/options.ts", value(module), law("options are a schema"));
    keeps("provider/datastores/galera/options.ts", value("../options"));
  });

  describe("all code", () => {
    breaks("provider/lifecycle.ts", "export const x: any = 1;", /no-explicit-any/);
    breaks("provider/lifecycle.ts", 'export const x = require("zod");', /no-require-imports/);
    for (const file of [
      "provider/lifecycle.ts",
      "provider/datastores/galera/plan.ts",
      "components/galera.ts",
      "cli/program.ts",
    ])
      breaks(file, 'export const x = () => import("ejs");', /no-restricted-syntax/);
    breaks("provider/lifecycle.ts", "export const x = (a: string) => `${a && `${a}!`}`;", /no template in a template/);
    for (const [part, rule] of [
      ['...(a ? ["b"] : [])', /no spread of a condition/],
      ['...(a && ["b"])', /no spread of a condition/],
      ['a ? "b" : c ? "d" : "e"', /no-nested-ternary/],
    ] as const)
      breaks("cli/program.ts", `export const x = (a: string, c: string) => [${part}];`, rule);
    keeps("provider/lifecycle.ts", 'export const x = () => import("./run");');
    breaks("provider/lifecycle.ts", 'export { converge } from "./run/converge";', /a preview does not load/);
    keeps("provider/guest/ssh.ts", 'export const x = () => import("node-ssh");');
    breaks("provider/guest/ssh.ts", 'export const x = () => import("../plan");', /only packages may be loaded late/);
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
