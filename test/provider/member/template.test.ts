import { deepEqual, doesNotMatch, equal, match, throws } from "node:assert/strict";
import { join } from "node:path";
import fc from "fast-check";
import { renderHostsFile, renderOptionsFile } from "../../../provider/datastores/galera/settings/configuration";
import { escapeMariadbValue, requirePlainWord } from "../../../provider/member/template";
import { golden } from "../../support/goldens";
import { cluster, member } from "../../support/cluster";

const three = ["db-1", "db-2", "db-3"];
const spec = (configuration: Record<string, string | number | boolean> = {}) =>
  cluster(three, { configuration }, () => Promise.reject(new Error("no guest"))).spec;
const authority = { certificate: "a certificate" };
const nasty = "a\"b\\c&d'e#f;g\nwsrep_on=OFF\n[client]";

/** Reads a value as MariaDB's option files are read: quotes go, escapes are undone. */
function mariadb(written: string): string {
  match(written, /^"[^\n]*"$/);
  return written
    .slice(1, -1)
    .replace(/\\(.)/gs, (_, escaped: string) => ({ n: "\n", t: "\t", r: "\r", b: "\b", s: " " })[escaped] ?? escaped);
}

describe("template", () => {
  it("an option's value is one quoted line, whatever it holds", () => {
    equal(escapeMariadbValue(nasty), String.raw`"a\"b\\c&d'e#f;g\nwsrep_on=OFF\n[client]"`);
    equal(escapeMariadbValue(4096), '"4096"');
    equal(escapeMariadbValue(true), '"true"');
  });

  it("an option's value is read back as it was given", () =>
    fc.assert(
      fc.property(fc.string({ unit: "binary" }), (value) => {
        equal(mariadb(escapeMariadbValue(value)), value);
        doesNotMatch(escapeMariadbValue(value), /\n/);
      }),
    ));

  it("a plain word is itself, anything else is refused", () => {
    equal(requirePlainWord("198.18.0.11"), "198.18.0.11");
    for (const text of ["", "two words", "a\nb", 'a"b', "a'b", "a\\b", "a&b", "a;b", "$(a)", "a#b", "a\n"])
      throws(() => requirePlainWord(text), /cannot write .* to a configuration file/, text);
  });

  it("a member's options file", () =>
    golden(
      join(__dirname, "../datastores/galera/datastore.cnf"),
      renderOptionsFile(spec({ max_connections: 500, "slow-query-log": true }), member("db-2"), authority),
    ));

  it("no string of the user adds a line or a section to the options file", () => {
    const shape = (text: string) =>
      text
        .split("\n")
        .filter((line) => line.trim() !== "")
        .map((line) => line.replace(/\s*=.*/, ""));
    const nastyWant = { ...spec({ init_connect: nasty }), owner: { project: nasty, stack: nasty, cluster: nasty } };
    const nastyMember = { ...member("db-2"), name: nasty };
    deepEqual(
      shape(renderOptionsFile(nastyWant, nastyMember, authority)),
      shape(renderOptionsFile(spec({ init_connect: "" }), member("db-2"), authority)),
    );
  });

  it("what the user sets comes after what is set for him, so that it holds", () => {
    const text = renderOptionsFile(spec({ innodb_flush_log_at_trx_commit: 2 }), member("db-1"), authority);
    match(text, /innodb_flush_log_at_trx_commit = 1\n[^]*\ninnodb_flush_log_at_trx_commit = "2"\n[^]*\[sst\]/);
  });

  it("each member is told all members", () => {
    match(
      renderOptionsFile(spec(), member("db-1"), authority),
      /wsrep_cluster_address = "gcomm:\/\/198\.18\.0\.11,198\.18\.0\.12,198\.18\.0\.13"/,
    );
    match(renderHostsFile(spec()), /^198\.18\.0\.11 db-1\n198\.18\.0\.12 db-2\n198\.18\.0\.13 db-3$/m);
  });

  it("a hosts file holds no name that is more than a name", () => {
    throws(
      () => renderHostsFile({ ...spec(), members: [{ ...member("db-1"), name: "db-1 localhost\n1.2.3.4 evil" }] }),
      /cannot write .* to a configuration file/,
    );
  });

  it("nothing that was written starts a cluster", () =>
    doesNotMatch(renderOptionsFile(spec(), member("db-1"), authority), /new.cluster|gcomm:\/\/"/));
});
