import { equal, match, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { renderOptionsFile, sha256 } from "../../../../provider/datastores/galera/settings/configuration";
import { galeraGroupName } from "../../../../provider/datastores/galera/settings/groupName";
import type { Options } from "../../../../provider/datastores/galera/options";
import { cluster, member } from "../../../support/cluster";

const authority = { certificate: "" };
const long = "orders-of-the-northern-warehouses-in-2026";

function wantOf(members: string[], options: Partial<Options>, name = "db") {
  const { spec } = cluster(members, options, () => Promise.reject(new Error("nobody")));
  return { ...spec, owner: { ...spec.owner, cluster: name } };
}

/** Returns the file as the previous release wrote it for the same arguments. */
const former = (text: string, lines: Record<string, string>): string =>
  Object.entries(lines).reduce((all, [now, then]) => all.replace(now, () => then), text);

describe("the options file of a Galera member", () => {
  it("has a unique group name within Galera's length limit", () => {
    equal(galeraGroupName("a".repeat(32)), "a".repeat(32));
    equal(galeraGroupName(long), `orders-of-the-northern-${sha256(long).slice(0, 8)}`);
    ok(galeraGroupName(`${long}1`) !== galeraGroupName(`${long}2`));
    match(
      renderOptionsFile(wantOf(["db-1"], {}, long), member("db-1"), authority),
      new RegExp(`^wsrep_cluster_name = "${galeraGroupName(long)}"$`, "m"),
    );
  });

  it("keeps a single member's overlong group name, even when another setting changes", () => {
    const alone = (configuration: Options["configuration"]) => wantOf(["db-1"], { configuration }, long);
    const lines = { [`"${galeraGroupName(long)}"`]: `"${long}"` };
    const before = former(renderOptionsFile(alone({}), member("db-1"), authority), lines);
    equal(renderOptionsFile(alone({}), member("db-1"), authority, before), before);
    const next = renderOptionsFile(alone({ max_connections: 5 }), member("db-1"), authority, before);
    match(next, new RegExp(`^wsrep_cluster_name = "${long}"$`, "m"));
    equal(renderOptionsFile(alone({ max_connections: 5 }), member("db-1"), authority, next), next);
  });

  it("syncs the binary log at each commit, unless the log is off or the user overrides it", () => {
    const syncs = (configuration: Options["configuration"]) =>
      renderOptionsFile(wantOf(["db-1"], { configuration }), member("db-1"), authority)
        .match(/^sync.binlog.*/gm)
        ?.join();
    for (const log of [true, "", "own-name"]) match(syncs({ "log-bin": log })!, /^sync_binlog = "?1"?$/);
    match(syncs({ log_bin: true, "sync-binlog": 100 })!, /^sync-binlog = "?100"?$/);
    for (const none of [{}, { log_bin: false }, { skip_log_bin: "" }] as Options["configuration"][])
      equal(syncs(none), undefined);
  });

  it("uses the shortened group name once the cluster has several members", () => {
    const three = wantOf(["db-1", "db-2", "db-3"], {}, long);
    const before = former(renderOptionsFile(three, member("db-1"), authority), {
      [`"${galeraGroupName(long)}"`]: `"${long}"`,
    });
    ok(!renderOptionsFile(three, member("db-1"), authority, before).includes(`"${long}"`));
  });

  it("stays as an earlier release wrote it for the same settings, so that binary logs keep their name", () => {
    const spec = wantOf(["db-1", "db-2"], { configuration: { "log-bin": true } });
    const before = former(renderOptionsFile(spec, member("db-1"), authority), {
      'log_bin = "mysqld-bin"': 'log-bin = "true"',
    });
    equal(renderOptionsFile(spec, member("db-1"), authority, before), before);
  });

  it("normalizes a new setting and keeps the lines that an earlier release wrote", () => {
    const text = (configuration: Options["configuration"], before?: string) =>
      renderOptionsFile(wantOf(["db-1"], { configuration }), member("db-1"), authority, before);
    const before = former(text({ slow_query_log: "yes" }), { 'slow_query_log = "1"': 'slow_query_log = "yes"' });
    const next = text({ slow_query_log: "yes", "log-bin": true }, before);
    match(next, /^slow_query_log = "yes"\nlog_bin = "mysqld-bin"$/m);
    equal(text({ slow_query_log: "yes", "log-bin": true }, next), next);
  });

  it("merges the user's provider options with the package's", () => {
    const spec = wantOf(["db-1"], {
      gcacheSize: "1G",
      configuration: { "wsrep-provider-options": " gcs.fc_limit = 256; gcs.fc_factor=0.8;", wsrep_slave_threads: 4 },
    });
    const text = renderOptionsFile(spec, member("db-1"), authority);
    match(
      text,
      /^wsrep_provider_options = "socket\.ssl_ca=[^;]+;[^;]+;[^;]+;gcache\.size=1G;gcs\.fc_limit=256;gcs\.fc_factor=0\.8"$/m,
    );
    match(text, /^wsrep_slave_threads = "4"$/m);
    equal(text.match(/provider_options/g)!.length, 1);
  });

  it("matches the golden file", () => {
    const golden = readFileSync(join(__dirname, "datastore.cnf"), "utf8");
    const text = renderOptionsFile(
      wantOf(["db-1", "db-2", "db-3"], { configuration: { max_connections: "500", "slow-query-log": true } }),
      member("db-2"),
      authority,
    );
    equal(text.replace(/^#.*\n/, ""), golden.replace(/^#.*\n/, ""));
  });
});
