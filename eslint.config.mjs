import js from "@eslint/js";
import tseslint from "typescript-eslint";

const library = (name, message) => ({ group: [name, `${name}/*`], message, allowTypeImports: true });
const ssh = library("node-ssh", "only provider/guest/ssh.ts and commands.ts talk SSH");
const zod = library("zod", "schemas live in inputs.ts, options.ts and components/rules.ts");
const ejs = library("ejs", "files are rendered by provider/member/template.ts");
const here = (regex, message) => ({ regex, message });

const door = here("provider/.", "components know the door, provider/index, and nothing behind it");

/** The rooms of `provider/`: a file imports from its own, and from those further up. */
const rooms = [
  ["document"],
  ["planning"],
  ["security"],
  ["cloud", "guest"],
  ["member"],
  ["datastores"],
  ["core"],
  ["run", "preview"],
];
const order = rooms.map((level) => level.join(", ")).join(" < ");

/** What a room may not import: its neighbours, those further down, and what stands above all of them. */
const roomLaw = (room) => {
  const level = rooms.findIndex((names) => names.includes(room));
  const others = rooms
    .slice(level)
    .flat()
    .filter((name) => name !== room);
  return {
    ...here(
      `^(\\.\\./)+(${[...others, "lifecycle", "index"].join("|")})(/|$)`,
      `provider/${room} imports only what stands before it: ${order}`,
    ),
    // The door's types are those of what passes it.
    allowTypeImports: room === "preview",
  };
};

/** What planners share of members is as pure as they are. */
const ofMembers = ["memory", "outlook", "rules", "sight", "situation"];
/** The pure files of datastores, by name: what a planner may import beside it. */
const words = [
  "decision",
  "evidence",
  "hops",
  "lockout",
  "membership",
  "memory",
  "options",
  "origin",
  "plan",
  "restarts",
  "roles",
  "rules",
  "seeds",
  "sets",
  "shards",
  "sight",
  "slots",
];
const pure = (local) =>
  here(
    `^(?!\\./(${local})$|(\\.\\./)+(errors$|planning/|security/authorities$|member/(${ofMembers.join("|")})$))`,
    "a planner is pure: it imports words, never acts",
  );
const judged = (law, allowed) => ({
  ...here(`^(?!(${allowed.join("|")})$)`, `${law}, not gathered: beside ${allowed.join(", ")} it imports types`),
  allowTypeImports: true,
});

// The laws of the tree: what the files of each place may not import. A file is under the last place that names it.
const laws = [
  { place: ["components/**", "provider/**"], forbidden: [ssh, zod, ejs] },
  {
    place: ["cli/**"],
    forbidden: [
      ssh,
      zod,
      ejs,
      here("components(/|$)|provider(/index|/lifecycle)?$", "the command line looks, and changes no cluster"),
      here(
        "guest/(ssh|guests)$|datastores/(?!datastore$)",
        "the command line reaches guests through provider/run/reach, and knows no kind of database",
      ),
    ],
  },
  { place: ["components/**"], forbidden: [ssh, zod, ejs, door] },
  { place: ["components/rules.ts"], forbidden: [ssh, ejs, door] },
  { place: ["provider/index.ts"], forbidden: [ssh, zod, ejs, here("^\\.", "the door captures nothing")] },
  ...rooms.flat().map((room) => ({ place: [`provider/${room}/**`], forbidden: [ssh, zod, ejs, roomLaw(room)] })),
  {
    place: ["provider/lifecycle.ts"],
    forbidden: [ssh, zod, ejs, here("^\\./run(/|$)", "a preview does not load ./run: import it late")],
  },
  { place: ["provider/document/inputs.ts"], forbidden: [ssh, ejs, roomLaw("document")] },
  { place: ["provider/member/template.ts"], forbidden: [ssh, zod, roomLaw("member")] },
  { place: ["provider/guest/{ssh,commands}.ts"], forbidden: [zod, ejs, roomLaw("guest")] },
  {
    place: ["provider/run/reconcile.ts"],
    forbidden: [
      ssh,
      zod,
      ejs,
      roomLaw("run"),
      here("/guest/", "reconcile knows datastores, not how guests are reached"),
    ],
  },
  {
    place: ["provider/run/preflight.ts"],
    forbidden: [
      ssh,
      zod,
      ejs,
      roomLaw("run"),
      here("/reconcile$|guest/(?!machine$)", "a preflight knows guests through guest/machine"),
    ],
  },
  {
    place: ["requirements", "asked", "quota", "supply"].map((file) => `provider/preview/${file}.ts`),
    forbidden: [
      judged("what is required is judged", [
        ...["./asked", "./before", "./memory", "./quota", "./refusals", "./supply"],
        ...["../document/servers", "../document/volumes", "../document/unknowns"],
      ]),
    ],
  },
  {
    place: ofMembers.map((file) => `provider/member/${file}.ts`),
    forbidden: [ssh, zod, ejs, roomLaw("member"), pure(ofMembers.join("|"))],
  },
  {
    place: ["provider/member/demands/*.ts"],
    forbidden: [
      judged("what is found is judged", ["./demand", "./(clock|duration|network|packages|resources|system)"]),
    ],
  },
  { place: ["provider/run/findings.ts"], forbidden: [judged("what is found is judged", ["../member/demands"])] },
  {
    place: ["provider/datastores/*/**"],
    forbidden: [
      ssh,
      zod,
      ejs,
      roomLaw("datastores"),
      here("guest/(ssh|guests|lease)$", "a datastore knows guests through guest/guest and the acts beside it"),
      here("^\\.\\.(/index)?$|^\\.\\./(?!\\.\\.|datastore$)|/datastores(/|$)", "a datastore never imports another"),
    ],
  },
  {
    place: ["provider/datastores/options.ts", "provider/datastores/*/options.ts"],
    forbidden: [ssh, ejs, here("^\\.\\./(?!options$)", "options are a schema and nothing else")],
  },
  { place: ["provider/planning/**"], forbidden: [ssh, zod, ejs, roomLaw("planning"), pure(".*")] },
  { place: ["provider/security/authorities.ts"], forbidden: [ssh, zod, ejs, roomLaw("security"), pure(".*")] },
  {
    place: words
      .filter((file) => file !== "options" && file !== "evidence")
      .map((file) => `provider/datastores/*/${file}.ts`),
    forbidden: [ssh, zod, ejs, pure(words.join("|"))],
  },
];

const code = { skipBlankLines: true, skipComments: true };
const sometimes = "name it first, or leave empty parts out with `filter(Boolean)`";
/** What no file may have, and one thing more. A later block of rules replaces an earlier one. */
const syntax = (more) => ({
  "no-restricted-syntax": [
    "error",
    { selector: "TemplateLiteral TemplateLiteral", message: "no template in a template: name the inner one first" },
    {
      selector: "ArrayExpression > SpreadElement > ConditionalExpression",
      message: `no spread of a condition: ${sometimes}`,
    },
    {
      selector: "ArrayExpression > SpreadElement > LogicalExpression[operator='&&']",
      message: `no spread of a condition: ${sometimes}`,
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
  ...laws.map(({ place, forbidden }) => ({
    files: place.map((path) => (path.endsWith("**") ? `${path}/*.ts` : path)),
    rules: { "@typescript-eslint/no-restricted-imports": ["error", { patterns: forbidden }] },
  })),
  // A person who has never seen a function understands it when reading it once.
  {
    files: ["cli/**/*.ts", "components/**/*.ts", "provider/**/*.ts"],
    rules: {
      complexity: ["error", 12],
      "max-lines": ["error", { max: 300, ...code }],
      "max-lines-per-function": ["error", { max: 50, ...code }],
      "max-params": ["error", 4],
      "no-nested-ternary": "error",
      ...syntax({
        selector: "ImportExpression",
        message: "imports stand at the top of a file, where the laws see them",
      }),
    },
  },
  // What only a change needs, and takes a preview's time to load.
  {
    files: [
      "provider/cloud/credentials.ts",
      "provider/cloud/openstack.ts",
      "provider/guest/ssh.ts",
      "provider/security/certificates.ts",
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
  // The door's functions are stored as text and may only `require` by name.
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
