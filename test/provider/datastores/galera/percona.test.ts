import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { observePerconaAccounts, setUpPerconaAccounts } from "../../../../provider/datastores/galera/accounts/percona";
import { renderOptionsFile } from "../../../../provider/datastores/galera/settings/configuration";
import { findUnrecognizedSettings } from "../../../../provider/datastores/galera/settings/unknownSettings";
import type { Options } from "../../../../provider/datastores/galera/options";
import { installSystemdStartChecks, installDatabase } from "../../../../provider/datastores/galera/actions/prepare";
import { optionNameWithoutPrefixes } from "../../../../provider/datastores/galera/settings/spelling";
import { percona } from "../../../../provider/datastores/galera/vendors/vendor";
import { toGaleraGuest } from "../../../../provider/datastores/galera/guest";
import type { Guest } from "../../../../provider/guest/guest";
import { cluster, member } from "../../../support/cluster";

const known = (version: string): Set<string> =>
  new Set(
    readFileSync(join(__dirname, `../../../../provider/datastores/galera/known/Percona-${version}.txt`), "utf8").split(
      "\n",
    ),
  );

/**
 * Creates a fake Percona guest that records its input and the files written. `answer` supplies the output of probes.
 */
function guestOf(answer: (command: string, input: string) => string = () => "") {
  const told: string[] = [];
  const files = new Map<string, string>();
  const guest: Guest = {
    name: "db-1",
    log: () => undefined,
    probe: async (command, input = "") => answer(command, input),
    run: async (_, input = "") => (told.push(input), ""),
    write: async (path, content) => Boolean(files.set(path, content)),
  };
  return { guest: toGaleraGuest(guest, percona), told, files };
}

describe("a Galera member with Percona's server", () => {
  it("has options that this server knows, and none of MariaDB's own", () => {
    const options: Partial<Options> = { vendor: "percona", gcacheSize: "1G", configuration: { max_connections: 5 } };
    const { spec } = cluster(["db-1"], options, () => Promise.reject(new Error("nobody")));
    const text = renderOptionsFile(spec, member("db-1"), { certificate: "" });
    match(text, /^max_connections = "5"$/m);
    match(text, /^wsrep_provider_options = "gcache\.size=1G"$/m);
    const keys = [...text.matchAll(/^([a-z]\w+)/gm)].map(([, key = ""]) => optionNameWithoutPrefixes(key));
    ok(keys.length > 15);
    for (const version of ["8.0", "8.4"])
      deepEqual(
        keys.filter((key) => !known(version).has(key)),
        [],
        version,
      );
  });

  it("has a unit that can also bootstrap, and that does not initialize data before a join", async () => {
    const { guest, files } = guestOf();
    await installSystemdStartChecks(guest);
    const unit = files.get("/etc/systemd/system/mysql.service.d/datastore.conf")!;
    match(unit, /\[Service\]\nExecStartPre=\nExecStop=\nExecCondition=\+\/usr\/local\/lib\/datastores\/may-start\n/);
    match(unit, /^ExecStart=\nExecStart=\/usr\/sbin\/mysqld \$MYSQLD_OPTS \$_WSREP_NEW_CLUSTER /m);
    ok(!unit.includes("tables-are-upgraded"));
    match(files.get("/usr/local/lib/datastores/note-exclusion")!, /^timeout 10 mysql /m);
  });

  it("is not installed over MariaDB, which is left as it is", async () => {
    const { guest, told, files } = guestOf((command) => (command.includes("mariadb.conf.d") ? "[mysqld]" : ""));
    const ofPercona = cluster(["db-1"], { vendor: "percona" as const, configuration: {} }, async () => guest);
    await rejects(installDatabase(ofPercona, member("db-1")), /db-1 has MariaDB.*set `vendor` back to "mariadb"/);
    deepEqual([told, files.size], [[], 0]);
  });

  it("installs the other members' version from Percona's repository, and adds the telemetry repository", async () => {
    const { guest, files } = guestOf((command) => (command.includes("VERSION_CODENAME") ? "bookworm\n" : ""));
    const other = guestOf(() => "1:8.0.40-31-1.bookworm\n").guest;
    const reach = async (name: string) => (name === "db-1" ? guest : other);
    await installDatabase(
      cluster(["db-1", "db-2"], { vendor: "percona" as const, configuration: {} }, reach),
      member("db-1"),
    );
    match(files.get("/etc/apt/sources.list.d/datastores.list")!, /\/pxc-80\/apt bookworm main\n.*\/telemetry\/apt /);
  });

  it("keeps the previous password beside a new one, and discards it once it is removed", async () => {
    const { guest, told } = guestOf();
    await setUpPerconaAccounts(guest, ["new", "old"]);
    await setUpPerconaAccounts(guest, ["new"]);
    const changes = told.map((text) => text.split("\n").filter((line) => /RETAIN|DISCARD/.test(line)));
    deepEqual(changes, [
      [
        "ALTER USER root@'%' IDENTIFIED BY 'old' RETAIN CURRENT PASSWORD;",
        "ALTER USER root@'%' IDENTIFIED BY 'new' RETAIN CURRENT PASSWORD;",
      ],
      ["ALTER USER root@'%' IDENTIFIED BY 'new' RETAIN CURRENT PASSWORD;", "ALTER USER root@'%' DISCARD OLD PASSWORD;"],
    ]);
  });

  it("is secured once the administrator has exactly the desired passwords and each works", async () => {
    const secured = async (row: string, works: string[], ...passwords: [string, ...string[]]) => {
      const { guest } = guestOf((command, input) => {
        if (command.includes("mysql.user")) return row;
        return works.some((password) => input.includes(`"${password}"`)) ? "1\n" : "";
      });
      return (await observePerconaAccounts(guest, passwords)).secured;
    };
    equal(await secured("1\t0\n", ["new"], "new"), true);
    equal(await secured("1\t1\n", ["new", "old"], "new"), false);
    equal(await secured("1\t1\n", ["new", "old"], "new", "old"), true);
    equal(await secured("1\t1\n", ["old", "older"], "new", "old"), false);
    equal(await secured("0\t0\n", ["new"], "new"), false);
    equal(await secured("ERROR 1045\n", [], "new"), false);
  });

  it("checks setting names against Percona's list, not MariaDB's", () => {
    const wanted = { vendor: "percona", version: "8.0" };
    deepEqual(findUnrecognizedSettings(["max_connections", "pxc_strict_mode"], wanted), []);
    equal(findUnrecognizedSettings(["aria_block_size"], wanted).length, 1);
    equal(findUnrecognizedSettings(["pxc_strict_mode"], { vendor: "mariadb", version: "10.11" }).length, 1);
  });
});
