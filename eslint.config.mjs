import { readdirSync } from "node:fs";
import js from "@eslint/js";
import tseslint from "typescript-eslint";

const library = (name, message) => ({ group: [name, `${name}/*`], message, allowTypeImports: true });
const ssh = library("node-ssh", "only provider/guest/ssh.ts and commands.ts talk SSH");
const zod = library("zod", "schemas live in provider/document, options.ts and components/rules.ts");
const ejs = library("ejs", "files are rendered by provider/member/template.ts");
const modules = (regex, message) => ({ regex, message });

const stubOnly = modules("provider/.", "components may import only provider/index");

/** The layers of `provider/`, lowest first. A file imports from its own folder and from lower layers. */
const layers = [
  ["document"],
  ["planning"],
  ["security"],
  ["cloud", "guest"],
  ["member"],
  ["backup"],
  ["addOns"],
  ["datastores"],
  ["core"],
  ["run", "preview"],
];
const order = layers.map((level) => level.join(", ")).join(" < ");

/** Forbids imports from other folders of the same layer, from higher layers and from the entry points. */
const layerRule = (layer) => {
  const level = layers.findIndex((names) => names.includes(layer));
  const others = layers
    .slice(level)
    .flat()
    .filter((name) => name !== layer);
  return {
    ...modules(
      `^(\\.\\./)+(${[...others, "lifecycle", "index"].join("|")})(/|$)`,
      `provider/${layer} may import only lower layers: ${order}`,
    ),
    // Previews use the argument types that provider/index.ts declares.
    allowTypeImports: layer === "preview",
  };
};

/** The files of `provider/member` that planners import, and that must therefore be pure too. */
const pureMemberFiles = ["membership", "model", "planContext", "rules", "status"];
/** The names of the pure files of a datastore. A planner may import only these. */
const pureFiles = [
  "decision",
  "downtime",
  "evidence",
  "upgradePaths",
  "lockout",
  "membership",
  "model",
  "newHistory",
  "options",
  "origin",
  "placement",
  "plan",
  "replicas",
  "restarts",
  "roles",
  "rules",
  "seeds",
  "sets",
  "shards",
  "status",
  "slots",
];
const foldersIn = (path) =>
  readdirSync(`${import.meta.dirname}/${path}`, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name);
const datastores = foldersIn("provider/datastores");
const topics = datastores.flatMap((name) => foldersIn(`provider/datastores/${name}`));

const pure = (local) =>
  modules(
    `^(?!\\.\\.?/(${local})$|(\\.\\./)+(errors$|planning/|security/authorities$|member/(${pureMemberFiles.join("|")})$))`,
    "a planner is pure and may import only pure modules",
  );
const evaluatesOnly = (rule, allowed) => ({
  ...modules(`^(?!(${allowed.join("|")})$)`, `${rule}: they import only types and ${allowed.join(", ")}`),
  allowTypeImports: true,
});

// The import rules. Only the last entry whose `place` matches a file applies to it.
const importRules = [
  { place: ["components/**", "provider/**"], forbidden: [ssh, zod, ejs] },
  {
    place: ["cli/**"],
    forbidden: [
      ssh,
      zod,
      ejs,
      modules("components(/|$)|provider(/index|/lifecycle)?$", "the command line must not change a cluster"),
      modules(
        "guest/(ssh|guests)$|datastores/(?!datastore$)",
        "the command line reaches guests through provider/run/connect and must not import a specific datastore",
      ),
    ],
  },
  { place: ["components/**"], forbidden: [ssh, zod, ejs, stubOnly] },
  {
    place: ["plugin/**"],
    forbidden: [ssh, zod, ejs, modules("^\\.\\./(?!components$)", "the plugin may import only the public components")],
  },
  { place: ["components/rules.ts"], forbidden: [ssh, ejs, stubOnly] },
  {
    place: ["provider/index.ts"],
    forbidden: [ssh, zod, ejs, modules("^\\.", "the serialized provider stub must not import local modules")],
  },
  ...layers.flat().map((layer) => ({ place: [`provider/${layer}/**`], forbidden: [ssh, zod, ejs, layerRule(layer)] })),
  {
    place: ["provider/lifecycle.ts"],
    forbidden: [ssh, zod, ejs, modules("^\\./run(/|$)", "a preview does not load ./run: import it late")],
  },
  {
    place: ["provider/document/{inputs,backup,addOns,moveSource,schemas}.ts"],
    forbidden: [ssh, ejs, layerRule("document")],
  },
  { place: ["provider/member/template.ts"], forbidden: [ssh, zod, layerRule("member")] },
  { place: ["provider/guest/{ssh,commands}.ts"], forbidden: [zod, ejs, layerRule("guest")] },
  {
    place: ["provider/run/reconcile.ts"],
    forbidden: [ssh, zod, ejs, layerRule("run"), modules("/guest/", "reconcile must not import provider/guest")],
  },
  {
    place: ["provider/run/preflight.ts"],
    forbidden: [
      ssh,
      zod,
      ejs,
      layerRule("run"),
      modules("/reconcile$|guest/(?!machine$)", "preflight may access guests only through guest/machine"),
    ],
  },
  {
    place: ["requirements", "clusterRequest", "quota", "cloudResources", "cloudChecks", "regions"].map(
      (file) => `provider/preview/${file}.ts`,
    ),
    forbidden: [
      evaluatesOnly("requirement checks do no I/O", [
        ...["./clusterRequest", "./earlyChecks", "./memory", "./quota", "./refusals", "./cloudResources"],
        ...["./imageFacts", "./addressPairs", "./cloudChecks", "./regions", "node:net", "node:util"],
        ...[
          "../document/servers",
          "../document/volumes",
          "../document/unknowns",
          "../document/regions",
          "../security/sshKeys",
        ],
      ]),
    ],
  },
  {
    place: pureMemberFiles.map((file) => `provider/member/${file}.ts`),
    forbidden: [ssh, zod, ejs, layerRule("member"), pure(pureMemberFiles.join("|"))],
  },
  {
    place: ["provider/member/preflight/*.ts"],
    forbidden: [
      evaluatesOnly("preflight checks do no I/O", [
        "./check",
        "./(clock|duration|network|packages|regions|resources|system)",
      ]),
    ],
  },
  {
    place: ["provider/run/findings.ts"],
    forbidden: [evaluatesOnly("preflight checks do no I/O", ["../member/preflight"])],
  },
  {
    place: ["provider/datastores/*/**"],
    forbidden: [
      ssh,
      zod,
      ejs,
      layerRule("datastores"),
      modules("guest/(ssh|guests|lease)$", "a datastore must use the Guest interface, not SSH or leases"),
      modules(
        `^(\\.\\./)*\\.\\.(/index)?$|/(datastores|${datastores.join("|")})/|\\.\\./(datastores|${datastores.join("|")})$`,
        "a datastore never imports another",
      ),
    ],
  },
  {
    place: ["provider/datastores/options.ts", "provider/datastores/*/options.ts"],
    forbidden: [ssh, ejs, modules("^\\.\\./(?!options$)", "options.ts must contain only a schema")],
  },
  { place: ["provider/planning/**"], forbidden: [ssh, zod, ejs, layerRule("planning"), pure("\\w+")] },
  { place: ["provider/backup/plan.ts"], forbidden: [ssh, zod, ejs, layerRule("backup"), pure("support")] },
  {
    place: ["provider/addOns/{plan,systemPlan,status}.ts"],
    forbidden: [ssh, zod, ejs, layerRule("addOns"), pure("status|systemPlan")],
  },
  { place: ["provider/security/authorities.ts"], forbidden: [ssh, zod, ejs, layerRule("security"), pure("\\w+")] },
  {
    place: pureFiles
      .filter((file) => file !== "options" && file !== "evidence")
      .map((file) => `provider/datastores/*/**/${file}.ts`),
    forbidden: [ssh, zod, ejs, pure(`((${topics.join("|")})/)?(${pureFiles.join("|")})`)],
  },
];

const code = { skipBlankLines: true, skipComments: true };
const optionalParts = "name it first, or leave empty parts out with `filter(Boolean)`";
/** Returns the syntax rules for all files plus one more, because a later block replaces an earlier one. */
const syntax = (more) => ({
  "no-restricted-syntax": [
    "error",
    { selector: "TemplateLiteral TemplateLiteral", message: "no template in a template: name the inner one first" },
    {
      selector: "ArrayExpression > SpreadElement > ConditionalExpression",
      message: `no spread of a condition: ${optionalParts}`,
    },
    {
      selector: "ArrayExpression > SpreadElement > LogicalExpression[operator='&&']",
      message: `no spread of a condition: ${optionalParts}`,
    },
    more,
  ],
});

export default tseslint.config(
  { ignores: ["dist/", "reference/", "**/node_modules/", ".devcloud/", ".devcloud.*/", ".demo/"] },
  js.configs.recommended,
  ...tseslint.configs.recommended,
  {
    files: ["**/*.ts"],
    languageOptions: { parserOptions: { projectService: true } },
    rules: {
      "@typescript-eslint/no-floating-promises": "error",
      "@typescript-eslint/no-misused-promises": "error",
      "@typescript-eslint/no-unused-vars": ["error", { ignoreRestSiblings: true }],
      "@typescript-eslint/consistent-type-imports": ["error", { disallowTypeAnnotations: false }],
    },
  },
  ...importRules.map(({ place, forbidden }) => ({
    files: place.map((path) => (path.endsWith("**") ? `${path}/*.ts` : path)),
    rules: { "@typescript-eslint/no-restricted-imports": ["error", { patterns: forbidden }] },
  })),
  // Size limits that keep a function understandable at first reading.
  {
    files: ["cli/**/*.ts", "components/**/*.ts", "plugin/**/*.ts", "provider/**/*.ts"],
    rules: {
      complexity: ["error", 12],
      "max-lines": ["error", { max: 300, ...code }],
      "max-lines-per-function": ["error", { max: 50, ...code }],
      "max-params": ["error", 4],
      "no-nested-ternary": "error",
      ...syntax({
        selector: "ImportExpression",
        message: "use a static import, so that the import rules apply",
      }),
    },
  },
  // These files load packages lazily, because a preview does not need them.
  {
    files: [
      "provider/cloud/credentials.ts",
      "provider/cloud/openstack.ts",
      "provider/guest/ssh.ts",
      "provider/security/certificates.ts",
      "provider/security/generatedKey.ts",
    ],
    rules: syntax({
      selector: "ImportExpression[source.value!=/^[@a-z]/]",
      message: "only packages may be loaded late",
    }),
  },
  {
    files: ["provider/lifecycle.ts"],
    rules: syntax({ selector: "ImportExpression[source.value!='./run']", message: "only ./run may be loaded late" }),
  },
  { files: ["provider/datastores/index.ts"], rules: { "@typescript-eslint/no-require-imports": "off" } },
  // The stub's functions are serialized into the state and may only `require` by name.
  { files: ["provider/index.ts"], rules: { "@typescript-eslint/no-require-imports": "off" } },
  {
    files: ["**/*.mjs", "**/*.js"],
    languageOptions: {
      globals: {
        process: "readonly",
        console: "readonly",
        module: "writable",
        require: "readonly",
        __dirname: "readonly",
      },
    },
    rules: { "@typescript-eslint/no-require-imports": "off" },
  },
);
