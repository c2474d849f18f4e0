import { deepEqual, equal, match, notEqual } from "node:assert/strict";
import { privilegeChanges } from "../../../provider/addOns/accounts/privileges";
import { datastoreByName } from "../../../provider/datastores";
import { unapprovedSteps } from "../../../provider/planning/approval";
import { generateAddOnInputs } from "../../../provider/preview/addOns";
import { previewPlan } from "../../../provider/preview/previewPlan";
import { failuresOf, galera, linesOf, redis, stored } from "./clusters";

const shop = { databases: { shop: {} }, users: { web: { access: { shop: "write" } } } };
const withPassword = (password: string, formerPasswords?: string[]) => ({
  ...shop,
  userPasswords: { web: { password, formerPasswords } },
});

describe("the preview of declared databases and users", () => {
  it("adds them to a running cluster without a restart", () =>
    deepEqual(linesOf(galera(), galera(shop)), [
      "create-databases db-1 (shop)",
      "set-users db-1 (web)",
      "verify-accounts db-1",
    ]));

  it("is empty if nothing changes", () => deepEqual(linesOf(galera(shop), galera(shop)), []));

  it("names only the user that changes", () => {
    const users = { ...shop.users, constructor: { access: { shop: "read" } } };
    deepEqual(linesOf(galera(shop), galera({ ...shop, users })), [
      "set-users db-1 (constructor)",
      "verify-accounts db-1",
    ]);
    equal(linesOf(galera(withPassword("the first")), galera(withPassword("the second")))[0], "set-users db-1 (web)");
    deepEqual(linesOf(galera(withPassword("the first")), galera(shop)), []);
  });

  it("drops a removed user, and keeps a removed database with a warning", () =>
    deepEqual(linesOf(galera(shop), galera()), [
      "drop-users db-1 (web)",
      "verify-accounts db-1 (warning: no longer declared, but not dropped: shop)",
    ]));

  it("drops a database only if the preview has listed that one, even after an interruption", () => {
    const stepsFor = (name: string) => previewPlan(stored(galera()), galera({ dropDatabases: [name] })).steps;
    const { approval } = datastoreByName("galera").actions;
    const unapproved = (name: string, steps: ReturnType<typeof stepsFor>, resuming = false) =>
      unapprovedSteps(stepsFor(name), { steps, resuming }, approval).length;
    equal(stepsFor("idle")[0]!.note, "deletes all data in idle");
    deepEqual([unapproved("idle", stepsFor("idle")), unapproved("idle", stepsFor("old"))], [0, 1]);
    deepEqual([unapproved("idle", [], true), unapproved("idle", stepsFor("old"), true)], [1, 1]);
  });

  it("keeps the changes that a failed run left, unless they were reverted", () => {
    const seen = {
      "db-1": {
        ...datastoreByName("galera").model.healthy("db-1", []),
        addOns: { accounts: { setUsers: ["web"], dropDatabases: ["old"] } },
      },
    };
    const olds = { ...galera({ ...shop, dropDatabases: ["old"] }), seen };
    deepEqual(linesOf(olds, galera(shop)), ["set-users db-1 (web)", "verify-accounts db-1"]);
  });

  it("sets Redis users on every member, and creates no database", () =>
    deepEqual(linesOf(redis(), redis(shop)), [
      "set-users db-1-1 db-2-1 db-3-1 (web)",
      "verify-accounts db-1-1 db-2-1 db-3-1",
    ]));

  it("copies the list of managed accounts to a new member", () =>
    equal(linesOf(galera(shop), galera(shop, 5)).at(-1), "verify-accounts db-1"));
});

describe("the arguments databases, users and dropDatabases", () => {
  const cases: [string, object, RegExp][] = [
    ["a reserved user", galera({ users: { Root: {} } }), /^users: cannot have the name "Root"/],
    ["a system database", galera({ dropDatabases: ["mysql"] }), /^dropDatabases: cannot have the name "mysql"/],
    ["a line break", galera({ users: { "a\nb": {} } }), /without control characters/],
    ["a backslash", galera({ databases: { "a\\": {} } }), /without backslashes/],
    ["an undeclared database", galera({ users: shop.users }), /Add shop to `databases`/],
    ["a database in both lists", galera({ ...shop, dropDatabases: ["shop"] }), /also in `databases`/],
    ["a short password", galera(withPassword("short")), /^userPasswords.web.password: must be 8 to 200/],
    ["a repeated password", galera(withPassword("the first", ["the first"])), /must not repeat/],
    ["replication in Galera", galera({ databases: { shop: { replication: 3 } } }), /except in Cassandra/],
    ["a drop in a restore", galera({ dropDatabases: ["shop"], restoreFrom: {} }), /would delete restored data/],
    [
      "an apostrophe in Cassandra",
      { ...galera({ users: { "o'b": {} } }), datastore: "cassandra" },
      /without apostrophes/,
    ],
    ["a drop in Redis", redis({ dropDatabases: ["shop"] }), /only prefixes/],
    [
      "two passwords in MongoDB",
      { ...galera(withPassword("the first", ["the second"])), datastore: "mongodb" },
      /Add a second user/,
    ],
  ];
  for (const [title, document, reason] of cases) it(`refuse ${title}`, () => match(failuresOf(document), reason));

  it("accept quotes, wildcards and text that is not ASCII", () =>
    equal(failuresOf(galera({ databases: { "my_s`hö%p'": {} }, users: { "o'b\\`ü%": {} } })), ""));

  it("generate a password once, and keep the last given one", async () => {
    const first = await generateAddOnInputs(undefined, shop as never);
    match(first.currentPasswords!.web!, /^[\w-]{24}$/);
    notEqual((await generateAddOnInputs(undefined, shop as never)).currentPasswords!.web, first.currentPasswords!.web);
    deepEqual(await generateAddOnInputs(first, shop as never), first);
    const given = await generateAddOnInputs(first, withPassword("the given") as never);
    deepEqual((await generateAddOnInputs(given, shop as never)).currentPasswords, { web: "the given" });
  });
});

describe("the changes of a user's privileges", () => {
  const levels = { read: ["SELECT"], write: ["SELECT", "INSERT"], owner: ["SELECT", "INSERT", "DROP"] };
  const grants = (database: string, ...privileges: string[]) =>
    privileges.map((privilege) => ({ user: "web", database, privilege }));

  it("are only the differences, grants first, and spare what others have granted", () => {
    const user = {
      name: "web",
      passwords: [],
      access: [
        ["a", "read"],
        ["b", "write"],
      ] as never,
    };
    const found = [...grants("a", "SELECT", "INSERT", "PROXY"), ...grants("b", "SELECT"), ...grants("other", "DROP")];
    deepEqual(privilegeChanges(levels, user, ["a", "b"], found), [
      { verb: "GRANT", database: "b", privileges: ["INSERT"] },
      { verb: "REVOKE", database: "a", privileges: ["INSERT"] },
    ]);
  });
});
