import { deepEqual, doesNotMatch, equal, match, notEqual, rejects } from "node:assert/strict";
import { runtime } from "@pulumi/pulumi";
import { backupHistoryAfter } from "../../../provider/document/backupHistory";
import { check, diff, remove, update } from "../../../provider/lifecycle";
import { known, news, of } from "../../support/document";
import { Fleet } from "../../support/fleet";
import { backup, restoreFrom, to } from "../backup/arguments";
import { all } from "../datastores/galera/model";

const healthy = {
  ...known,
  ...{ stateVersion: 1 as const, status: "ready" as const, known: known.members, unreached: [], pins: {} },
  seen: all(["orders-1", "orders-2", "orders-3"], "synced"),
};
const backedUp = { ...healthy, backup, backupId: "0123456789ab" };
const restored = { ...healthy, restoreFrom, restored: "backup 1 of orders" };
const schedule = "open-store orders-1; schedule-backups orders-1 orders-2 orders-3";

describe("the preview of backups", () => {
  let fleet: Fleet;
  beforeEach(() => void (fleet = new Fleet({})));
  afterEach(() => {
    fleet.end();
    deepEqual(fleet.dialled, []);
  });
  const failuresOf = async (changes: object) =>
    (await check(undefined, { ...news, ...changes })).failures!.map(({ reason }) => reason).join("\n");
  async function stepsOf(olds: typeof healthy, changes: object) {
    fleet.printed.length = 0;
    await diff("orders", olds, { ...known, ...changes });
    return fleet.printed.map((line) => line.replace("[orders] ", "")).join("; ");
  }

  it("lists the rolling restart that point-in-time recovery needs", async () => {
    const steps = await stepsOf(healthy, { backup, options: { ...known.options, binaryLog: true } });
    match(steps, new RegExp(`log_bin at a restart.*restart orders-3.*; ${schedule}$`));
  });

  it("lists no restart for another password or schedule, and nothing for no change", async () => {
    equal(await stepsOf(backedUp, { backup }), "");
    for (const change of [{ password: "another-password" }, { schedule: "*:15" }])
      equal(await stepsOf(backedUp, { backup: { ...backup, ...change } }), schedule);
  });

  it("reaches new members, and removes the agents with the argument", async () => {
    match(
      await stepsOf(backedUp, { backup, members: of(1, 2, 3, 4, 5).members }),
      /schedule-backups orders-1 .* orders-5$/,
    );
    equal(await stepsOf(backedUp, {}), "unschedule-backups orders-1 orders-2 orders-3");
  });

  for (const [change, message] of [
    [{ to: {} }, /backup\.to: must have either s3 or swift/],
    [{ to: { s3: { ...to.s3, secretKey: "s3-secret\n[x]" } } }, /backup\.to\.s3\.secretKey: must be ASCII/],
    [{ to: { s3: { ...to.s3, bucket: "a/b" } } }, /backup\.to\.s3\.bucket: must be a name/],
    [{ to: { ...to, prefix: "../other" } }, /backup\.to\.prefix: must be a path/],
    [{ password: undefined }, /backup\.password: must be 8 to 200/],
    [{ password: "backup-password\n" }, /backup\.password: must be 8 to 200/],
    [{ schedule: "30 2 * * *" }, /backup\.schedule: must be a time in UTC/],
    [{ keep: { yearly: 1 } }, /backup\.keep: cannot have the property yearly/],
  ] as const)
    it(`refuses ${JSON.stringify(change)} without showing a secret`, async () => {
      const failures = await failuresOf({ backup: { ...backup, ...change } });
      match(failures, message);
      doesNotMatch(failures, /s3-secret|backup-password/);
    });

  it("validates the known values beside an unknown store", async () => {
    equal(await failuresOf({ backup: { ...backup, to: runtime.unknownValue }, restoreFrom: runtime.unknownValue }), "");
    match(await failuresOf({ backup: { ...backup, to: runtime.unknownValue, schedule: "2:30" } }), /^backup\.schedule/);
  });

  it("refuses settings that would break the logs, and point-in-time recovery where there is none", async () => {
    const options = { vendor: "mariadb", binaryLog: true, configuration: { "skip-log-bin": "", server_id: 7 } };
    match(await failuresOf({ backup, options }), /skip-log-bin: cannot be set.*\n.*server_id: cannot be set/);
    const percona = { options: { vendor: "percona" } };
    match(await failuresOf({ ...percona, backup: { ...backup, pointInTimeDays: 7 } }), /only MariaDB and MongoDB/);
    match(await failuresOf({ ...percona, restoreFrom: { ...restoreFrom, at: "0-1-5" } }), /cannot be a GTID/);
  });

  it("refuses a time without a zone or in the future", async () => {
    match(
      await failuresOf({ restoreFrom: { ...restoreFrom, at: "2020-01-15 10:00" } }),
      /restoreFrom\.at: must be a time with its zone/,
    );
    match(
      await failuresOf({ restoreFrom: { ...restoreFrom, at: "2999-01-15T10:00:00+01:00" } }),
      /cannot be in the future/,
    );
  });

  it("refuses a restore into an existing cluster, which would look as if it had happened", async () => {
    await rejects(stepsOf(healthy, { restoreFrom }), /cannot restore into an existing cluster/);
    await rejects(
      stepsOf(restored, { restoreFrom: { ...restoreFrom, at: "0-1-5" } }),
      /cannot restore into an existing cluster/,
    );
  });

  it("lets a restored cluster change or drop restoreFrom's secrets without reaching a member", async () => {
    for (const next of [{ restoreFrom: { ...restoreFrom, password: "another-password" } }, {}]) {
      equal(await stepsOf(restored, next), "");
      equal((await update("orders", restored, { ...known, ...next })).outs.restored, restored.restored);
    }
  });

  it("refuses to destroy a stopped cluster until the final backup is switched off", async () => {
    const stopped = { ...backedUp, state: "stopped" as const, deletionProtection: false };
    // The provider remembers each cluster's CA by its servers, and other tests use these servers with another CA.
    await check(stopped, { ...news, backup });
    await rejects(remove("orders", stopped), /final backup failed: the cluster is stopped.*backup\.final to false/);
    const inputs = { ...known, backup, state: "stopped", deletionProtection: false, skipFinalBackup: true };
    await diff("orders", stopped, inputs);
    await remove("orders", (await update("orders", stopped, inputs)).outs);
  });

  it("gives a namesake its own folder, and keeps a cluster's folder", () => {
    const idOf = (volume: string, stored?: object) =>
      backupHistoryAfter(stored, [{ members: [{ name: "a", volume }], backup }]).backupId;
    notEqual(idOf("one"), idOf("two"));
    equal(idOf("two", { backupId: idOf("one") }), idOf("one"));
  });
});
