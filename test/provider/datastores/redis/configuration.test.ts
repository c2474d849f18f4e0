import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import {
  describeSettingChanges,
  renderConfigHeader,
  canApplySettingsLive,
  renderConfigFile,
  serverSettings,
  defaultUserAclLine,
  aclUsers,
  replaceDefaultUserAclLine,
  removeDefaultUserAclLine,
} from "../../../../provider/datastores/redis/settings/configuration";
import {
  hostRequirements,
  parseMemorySize,
  lowMemoryWarning,
} from "../../../../provider/datastores/redis/requirements";
import { optionsSchema, type Options } from "../../../../provider/datastores/redis/options";
import { parseOrThrow } from "../../../../provider/document/inputs";

const wanted = (value: object = {}): Options => parseOrThrow(optionsSchema, { vendor: "redis", ...value }, "options");
const authority = {
  key: "-----BEGIN PRIVATE KEY-----\nof nobody\n",
  certificate: "-----BEGIN CERTIFICATE-----\nof nobody\n",
};
const self = { name: "sessions-1-1", address: "198.18.0.11", server: "a", volume: "b" };
const text = (value: object = {}, passwords: [string, ...string[]] = ["s3cr3t-pass-w0rd", "f0rmer-pass-w0rd"]) =>
  renderConfigFile(
    { owner: { project: "shop", stack: "test", cluster: "sessions" }, members: [self], options: wanted(value) },
    self,
    passwords,
    authority as never,
  );

describe("a Redis member's configuration", () => {
  it("listens only on TLS, persists every write, and disables replica migration", () => {
    for (const line of [
      "port 0",
      "tls-port 6379",
      "tls-cluster yes",
      "tls-replication yes",
      "cluster-enabled yes",
      "cluster-allow-replica-migration no",
      'appendonly "yes"',
      'appendfsync "everysec"',
      'save ""',
      'cluster-announce-ip "198.18.0.11"',
    ])
      match(text(), new RegExp(`^${line.replace(/[.*]/g, "\\$&")}$`, "m"), line);
    match(text({ persistence: "always" }), /^appendfsync "always"$/m);
    match(text({ persistence: "snapshots", configuration: { save: "900 1" } }), /^save "900 1"$/m);
    match(text({ maxMemory: "256mb" }), /^maxmemory "256mb"$/m);
  });

  it("quotes user values so that each remains a single value", () => {
    match(
      text({ configuration: { "proc-title-template": 'a "b" # c\\d\té' } }),
      /^proc-title-template "a \\"b\\" # c\\\\d\\x09é"$/m,
    );
    match(text({ configuration: { activedefrag: true, maxclients: 500 } }), /^activedefrag "yes"\nmaxclients "500"$/m);
  });

  it("interprets values as redis.conf does", () => {
    const lines = (configuration: object) => text({ configuration }).split("\n");
    for (const [value, line] of [
      [true, "yes"],
      [false, "no"],
      [10, "10"],
      ["Yes", "Yes"],
      ["64MB", "64MB"],
      [" 64MB ", "64MB"],
      ['"5"', "5"],
      ["'5'", "5"],
      ['"a\\"b\\x41"', 'a\\"bA'],
      ["normal 0 0 0 pubsub 32mb 8mb 60", "normal 0 0 0 pubsub 32mb 8mb 60"],
    ] as const)
      ok(lines({ timeout: value }).includes(`timeout "${line}"`), String(value));
    // Snapshots are already disabled, so disabling them explicitly changes nothing.
    equal(text({ configuration: { save: "" } }), text());
  });

  it("contains only hashes of the client and administrator passwords", () => {
    doesNotMatch(text(), /pass-w0rd/);
    match(text(), /^user default reset on #[0-9a-f]{64} #[0-9a-f]{64} ~\* &\* \+@all -@dangerous -@admin /m);
    match(text(), /^user datastores reset on #[0-9a-f]{64} ~\* &\* \+@all$/m);
    match(text(), /^user replica reset on #[0-9a-f]{64} \+psync \+replconf \+ping$/m);
  });

  it("can have its client user replaced or removed without changing the rest", () => {
    const lines = defaultUserAclLine(["another-password"]);
    equal(replaceDefaultUserAclLine(text(), lines), text({}, ["another-password"]));
    equal(removeDefaultUserAclLine(text()), removeDefaultUserAclLine(text({}, ["another-password"])));
    doesNotMatch(removeDefaultUserAclLine(text()), /^user default /m);
    match(removeDefaultUserAclLine(text()), /^masteruser "replica"$/m);
  });

  it("derives different internal passwords from a different CA", () =>
    deepEqual(
      Object.values(aclUsers(["same"], authority)).map(
        (rules, index) => rules === Object.values(aclUsers(["same"], { ...authority, key: "another" }))[index],
      ),
      [true, false, false],
    ));

  it("accepts the password of every trusted CA, and replicates with that of the signing CA", () => {
    const other = { key: "another", certificate: "-----BEGIN CERTIFICATE-----\nof another\n" };
    const both = { ...other, trusted: [authority] };
    const of = (one: typeof both) =>
      renderConfigFile(
        { owner: { project: "shop", stack: "test", cluster: "sessions" }, members: [self], options: wanted() },
        self,
        ["s3cr3t-pass-w0rd"],
        one,
      );
    const hash = (who: string, one: object) => /#\w+/.exec(aclUsers(["same"], one as never)[who]!)![0];
    for (const who of ["datastores", "replica"])
      ok(aclUsers(["same"], both)[who]!.startsWith(`reset on ${hash(who, other)} ${hash(who, authority)} `), who);
    const masterauth = (text: string) => /^masterauth .*$/m.exec(text)![0];
    deepEqual(
      [masterauth(of(both)), masterauth(of(both)) === masterauth(text())],
      [
        masterauth(
          renderConfigFile(
            { owner: { project: "", stack: "", cluster: "" }, members: [self], options: wanted() },
            self,
            ["x"],
            other,
          ),
        ),
        false,
      ],
    );
    // A trusted CA whose key is unknown to this run adds no password.
    deepEqual(aclUsers(["same"], { ...other, trusted: [{ ...authority, key: "" }] }), aclUsers(["same"], other));
  });

  it("records in its header the settings that require a restart", () => {
    const started = renderConfigHeader(wanted({ configuration: { "io-threads": "2", maxclients: "500" } }));
    for (const [change, current] of [
      [{ "io-threads": "2", maxclients: "500" }, true],
      [{ maxclients: "600", "io-threads": "2" }, true],
      [{ "io-threads": "2", maxclients: "500", timeout: "5" }, true],
      [{ "io-threads": "4", maxclients: "500" }, false],
      [{ maxclients: "500" }, false],
      // A server reverts to its default only at startup.
      [{ "io-threads": "2" }, false],
    ] as const)
      equal(canApplySettingsLive(wanted({ configuration: change }), started), current, JSON.stringify(change));
    equal(canApplySettingsLive(wanted(), ""), false);
    equal(canApplySettingsLive(wanted(), renderConfigHeader(wanted())), true);
  });

  it("reports whether each changed setting applies live or at a restart", () => {
    const of = (was: object, now: object) => describeSettingChanges(wanted(was), wanted(now));
    equal(
      of(
        { configuration: { maxclients: "500", timeout: "5" } },
        { configuration: { maxclients: "600", "io-threads": "2" }, maxMemory: "1gb" },
      ),
      "io-threads at a restart, maxclients live, maxmemory live, timeout at a restart",
    );
    equal(of({}, { restartTrigger: "today" }), "restartTrigger at a restart");
    equal(of({ restartTrigger: "today" }, { restartTrigger: "today" }), "");
    equal(of({}, { upgradeTrigger: "today" }), "upgradeTrigger at a restart");
  });

  it("requires a restart for a changed upgradeTrigger, but not for an empty one", () => {
    const started = renderConfigHeader(wanted());
    equal(canApplySettingsLive(wanted({ upgradeTrigger: "" }), started), true);
    equal(canApplySettingsLive(wanted({ upgradeTrigger: "today" }), started), false);
  });

  it("requires a restart for a changed restartTrigger, without revealing its value", () => {
    const started = renderConfigHeader(wanted({ restartTrigger: "because" }));
    deepEqual(
      [
        canApplySettingsLive(wanted({ restartTrigger: "because" }), started),
        canApplySettingsLive(wanted({ restartTrigger: "again" }), started),
        canApplySettingsLive(wanted(), started),
      ],
      [true, false, false],
    );
    doesNotMatch(started, /because/);
  });

  it("classifies settings as live or fixed regardless of case", () =>
    deepEqual(serverSettings(wanted({ configuration: { "IO-Threads": 2, MaxClients: "5" } })), {
      live: { maxclients: "5", appendonly: "yes", appendfsync: "everysec", save: "" },
      fixed: { "io-threads": "2" },
    }));
});

describe("a Redis member's host", () => {
  it("needs memory for its keys and for copy-on-write during saves", () => {
    deepEqual(hostRequirements(wanted({ maxMemory: "512mb" })).memory, {
      mib: 640,
      by: "maxMemory = 512mb and 128 MiB of overhead",
      room: {
        mib: 1024,
        by: "maxMemory = 512mb and the same amount for copy-on-write during saves",
      },
    });
    deepEqual(lowMemoryWarning(wanted({ maxMemory: "512mb" }), String(2 ** 30)), undefined);
    match(
      lowMemoryWarning(wanted({ maxMemory: "768mb" }), String(2 ** 30))!,
      /need 1536 MiB, but the host has 1024 MiB\. The kernel may kill the server under heavy writes\. Lower `maxMemory`, or use a larger `flavor`/,
    );
    deepEqual(
      [lowMemoryWarning(wanted(), String(2 ** 30)), lowMemoryWarning(wanted({ maxMemory: "9gb" }), undefined)],
      [undefined, undefined],
    );
    deepEqual(hostRequirements(wanted()).memory, { mib: 128, by: "connections and replication buffers" });
    deepEqual(["1", "1k", "1kb", "2M", "2mb", "1g", "1GB", undefined].map(parseMemorySize), [
      1,
      1000,
      1024,
      2e6,
      2 * 2 ** 20,
      1e9,
      2 ** 30,
      undefined,
    ]);
  });
});
