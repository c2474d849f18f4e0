import { deepEqual, doesNotMatch, equal, match, throws } from "node:assert/strict";
import { join } from "node:path";
import fc from "fast-check";
import { renderHostsFile, renderOptionsFile } from "../../../provider/datastores/galera/settings/configuration";
import { escapeMariadbValue, requireSafeConfigValue } from "../../../provider/member/template";
import { golden } from "../../support/goldens";
import { cluster, member } from "../../support/cluster";

const three = ["db-1", "db-2", "db-3"];
const spec = (configuration: Record<string, string | number | boolean> = {}) =>
  cluster(three, { configuration }, () => Promise.reject(new Error("no guest"))).spec;
const authority = { certificate: "a certificate" };
const nasty = "a\"b\\c&d'e#f;g\nwsrep_on=OFF\n[client]";

/** Parses a value as MariaDB parses option files: removes the quotes and resolves the escapes. */
function mariadb(written: string): string {
  match(written, /^"[^\n]*"$/);
  return written
    .slice(1, -1)
    .replace(/\\(.)/gs, (_, escaped: string) => ({ n: "\n", t: "\t", r: "\r", b: "\b", s: " " })[escaped] ?? escaped);
}

describe("template", () => {
  it("writes any option value as one quoted line", () => {
    equal(escapeMariadbValue(nasty), String.raw`"a\"b\\c&d'e#f;g\nwsrep_on=OFF\n[client]"`);
    equal(escapeMariadbValue(4096), '"4096"');
    equal(escapeMariadbValue(true), '"true"');
  });

  it("escapes an option value so that it parses back unchanged", () =>
    fc.assert(
      fc.property(fc.string({ unit: "binary" }), (value) => {
        equal(mariadb(escapeMariadbValue(value)), value);
        doesNotMatch(escapeMariadbValue(value), /\n/);
      }),
    ));

  it("accepts a plain word and refuses anything else", () => {
    equal(requireSafeConfigValue("198.18.0.11"), "198.18.0.11");
    for (const text of ["", "two words", "a\nb", 'a"b', "a'b", "a\\b", "a&b", "a;b", "$(a)", "a#b", "a\n"])
      throws(() => requireSafeConfigValue(text), /cannot write .* to a configuration file/, text);
  });

  it("renders a member's options file", () =>
    golden(
      join(__dirname, "../datastores/galera/datastore.cnf"),
      renderOptionsFile(spec({ max_connections: 500, "slow-query-log": true }), member("db-2"), authority),
    ));

  it("does not let user input add a line or a section to the options file", () => {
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

  it("puts the user's settings after the defaults, so that they take precedence", () => {
    const text = renderOptionsFile(spec({ innodb_flush_log_at_trx_commit: 2 }), member("db-1"), authority);
    match(text, /innodb_flush_log_at_trx_commit = 1\n[^]*\ninnodb_flush_log_at_trx_commit = "2"\n[^]*\[sst\]/);
  });

  it("lists all members in each member's files", () => {
    match(
      renderOptionsFile(spec(), member("db-1"), authority),
      /wsrep_cluster_address = "gcomm:\/\/198\.18\.0\.11,198\.18\.0\.12,198\.18\.0\.13"/,
    );
    match(renderHostsFile(spec()), /^198\.18\.0\.11 db-1\n198\.18\.0\.12 db-2\n198\.18\.0\.13 db-3$/m);
  });

  it("refuses a member name that would inject entries into the hosts file", () => {
    throws(
      () => renderHostsFile({ ...spec(), members: [{ ...member("db-1"), name: "db-1 localhost\n1.2.3.4 evil" }] }),
      /cannot write .* to a configuration file/,
    );
  });

  it("never writes an option that bootstraps a cluster", () =>
    doesNotMatch(renderOptionsFile(spec(), member("db-1"), authority), /new.cluster|gcomm:\/\/"/));
});
