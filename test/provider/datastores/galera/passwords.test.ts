import { deepEqual, equal, match, ok } from "node:assert/strict";
import fc from "fast-check";
import { plan } from "../../../../provider/datastores/galera/plan";
import { observeMariadbAccounts } from "../../../../provider/datastores/galera/accounts/logins";
import { handlersByAction } from "../../../../provider/datastores/galera/actions/handlers";
import type { GaleraGuest } from "../../../../provider/datastores/galera/guest";
import { mariadb } from "../../../../provider/datastores/galera/vendors/vendor";
import { describeSteps as lines } from "../../../../provider/planning/step";
import { cluster, member } from "../../../support/cluster";
import { status, way } from "./look";
import { all, named } from "./model";

type Passwords = [string, ...string[]];
type Way = Partial<ReturnType<typeof way>>;

/**
 * Creates fake members with one client account, stored as in MariaDB 10.11. Every statement replicates, and a run is
 * interrupted after `cut.after` statements.
 */
function guests() {
  const statements: string[] = [];
  const cut = { after: Infinity };
  let user: (Way & { auth_or?: Way[] }) | undefined;
  const execute = (statement: string) => {
    if (statements.length >= cut.after) throw new Error("the run is cut");
    statements.push(statement);
    // This statement unlocks the user and keeps its login methods.
    if (
      !statement.includes("root@'%'") ||
      statement === "ALTER USER root@'%', mysql@localhost ACCOUNT UNLOCK PASSWORD EXPIRE NEVER"
    )
      return;
    const [, ways] =
      /^GRANT ALL PRIVILEGES ON \*\.\* TO root@'%' IDENTIFIED VIA (.*) REQUIRE SSL WITH GRANT OPTION$/.exec(
        statement,
      ) ?? [];
    const [own, ...others] = ways!.split(" OR ").map((text) => {
      const [, plugin, hash] = /^(mysql_native_password) USING '(\*[0-9A-F]{40})'$/.exec(text) ?? [];
      return { plugin: plugin!, authentication_string: hash! };
    });
    user = { ...own!, ...(others.length > 0 || user?.auth_or ? { auth_or: [{}, ...others] } : {}) };
  };
  const works = (password: string) =>
    [user, ...(user?.auth_or ?? [])].some(
      (each) => each?.authentication_string === way(password).authentication_string,
    );
  const guest = (name: string): GaleraGuest => ({
    vendor: mariadb,
    name,
    log: () => undefined,
    write: () => Promise.reject(new Error("nothing is written")),
    probe: async (command, stdin = "") => {
      if (command.includes("wsrep_%")) return status();
      if (stdin.includes("USER_PRIVILEGES")) return "'root'@'localhost'\n";
      if (command.includes("LIMIT 0")) return "";
      ok(command.includes("FROM mysql.global_priv") && command.includes("SELECT 1"));
      return `${user ? `administrator\t${JSON.stringify({ access: 549755813887, ...user, ssl_type: 1 })}\n` : ""}copies\t1\naccounts\tall\n---\n${works(/^password="(.*)"$/m.exec(stdin)![1]!) ? "1\n" : ""}`;
    },
    run: async (command, stdin = "") => {
      if (/\$\(env \S+ mariadb /.test(command))
        stdin
          .split(";")
          .map((each) => each.trim())
          .filter((each) => /^(GRANT|CREATE|DROP|ALTER)/.test(each))
          .forEach(execute);
      else match(command, /^rm -f .*(accounts\.sql|unsecured; sync -f .*)$/);
      return "";
    },
  });
  const members = named(3);
  const of = cluster(members, {}, async (name) => guest(name));
  /** Observes, plans, and runs all steps except `verify`, which would wait for the members. */
  const run = async (passwords: Passwords): Promise<string[]> => {
    const observed = all(members, "synced");
    for (const [name, sight] of Object.entries(observed))
      Object.assign(sight, { secured: (await observeMariadbAccounts(guest(name), passwords)).secured });
    const planned = plan({ members }, observed);
    try {
      for (const { do: act, on } of planned.filter((step) => step.do !== "verify"))
        await handlersByAction[act]({ ...of, passwords }, member(on[0]!));
    } catch (error) {
      equal((error as Error).message, "the run is cut");
    }
    return lines(planned);
  };
  return { run, statements, cut, works };
}

describe("a rotation of Galera's passwords", () => {
  const known = ["not-a-secret", "new-password", "another-password"];
  const those = fc.shuffledSubarray(known, { minLength: 1 });

  it("is one step on one member, sends only hashes, and creates the user with its privileges in one statement", async () => {
    const { run, statements, works } = guests();
    await run(["not-a-secret"]);
    deepEqual(await run(["new-password", "not-a-secret"]), ["secure db-1", "verify db-1 db-2 db-3"]);
    deepEqual(known.map(works), [true, true, false]);
    equal(statements.filter((statement) => /^(?!ALTER).*root@'%'/.test(statement)).length, 2);
    ok(!/DROP|REPLACE/.test(statements.join()) && !known.some((password) => statements.join().includes(password)));
    await run(["new-password"]);
    deepEqual(known.map(works), [false, true, false]);
    deepEqual(await run(["new-password"]), []);
  });

  it("ends with exactly the desired passwords after any interruption or revert", () =>
    fc.assert(
      fc.asyncProperty(those, those, fc.nat(3), fc.nat(3), async (first, then, cut, again) => {
        const at = guests();
        await at.run(["not-a-secret"]);
        for (const [passwords, after] of [
          [first, cut],
          [then, again],
        ] as const) {
          const before = known.filter(at.works);
          at.cut.after = at.statements.length + after;
          await at.run(passwords as Passwords);
          // A password that is valid before and after the change works throughout.
          for (const password of before.filter((each) => passwords.includes(each))) ok(at.works(password), password);
        }
        at.cut.after = Infinity;
        await at.run(then as Passwords);
        deepEqual(known.filter(at.works).sort(), [...then].sort());
        deepEqual(await at.run(then as Passwords), []);
      }),
      { numRuns: 300 },
    ));
});
