import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { mock } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { inspectCluster } from "../../cli/status";
import { datastoreByName } from "../../provider/datastores";
import { until } from "../devcloud/cloud";
import { Cluster, numbered } from "../steps/cluster";

describe("faults of the endpoint, on three real MariaDB servers", function () {
  const cluster = new Cluster(this, { datastore: "galera", port: 3306, options: async () => ({ vendor: "mariadb" }) });
  const names = numbered(3);
  const address = () => cluster.access.addresses[0]!.replace(/\d+$/, "200");
  const onAll = (command: string) => Promise.all(names.map((name) => cluster.runOn(name, command)));
  const hasAddress = async () => (await onAll(`ip -o address show to ${address()}/32`)).map(Boolean);
  const countHolders = async () => (await hasAddress()).filter(Boolean).length;
  const problems = async () => (await inspectCluster(cluster.state, {}, () => undefined)).wrong.map(({ what }) => what);

  async function failToAddEndpoint(): Promise<void> {
    const { handlers } = datastoreByName("galera").actions;
    const handler = mock.method(handlers, "verify-endpoint", () => Promise.reject(new Error("interrupted"))).mock;
    cluster.arguments = { endpoint: {}, endpointAddress: address() };
    await rejects(cluster.up(names), /interrupted/).finally(() => handler.restore());
    await until("one holder", async () => (await countHolders()) === 1);
  }

  async function assertHealthy(holders: number): Promise<void> {
    equal(await countHolders(), holders);
    deepEqual(await problems(), []);
    deepEqual(await onAll("mariadb -N -e 'SELECT id FROM shop.item'"), ["1", "1", "1"]);
    equal(await cluster.up(names), "");
  }

  it("reverts a run that stopped before it verified the endpoint", async () => {
    await cluster.up(names);
    const statements =
      "CREATE DATABASE shop; CREATE TABLE shop.item (id INT PRIMARY KEY); INSERT INTO shop.item VALUE (1)";
    await cluster.runOn("db-1", "mariadb", statements);
    await failToAddEndpoint();
    cluster.arguments = {};
    equal(await cluster.up(names), "remove-endpoint db-1 db-2 db-3");
    await assertHealthy(0);
  });

  it("repeats such a run after all members reboot", async () => {
    await failToAddEndpoint();
    await onAll("touch /run/before-reboot; systemd-run --quiet --on-active=1 --timer-property=AccuracySec=10ms reboot");
    await until("the reboots", async () => (await onAll("ls /run/before-reboot || true")).join("") === "", 120);
    await until("one holder", async () => (await countHolders()) === 1, 180);
    const isSynced = "mariadb -N -e \"SHOW STATUS LIKE 'wsrep_local_state_comment'\" | grep Synced";
    await until("three synced members", () => onAll(isSynced), 120);
    match(await cluster.up(names), /configure-endpoint db-1 db-2 db-3; verify-endpoint db-1 db-2 db-3$/);
    await assertHealthy(1);
  });

  for (const change of ["IDENTIFIED BY 'from a forum'", "ACCOUNT LOCK"])
    it(`keeps the address after ALTER USER root@localhost ${change}, until a run repairs the account`, async () => {
      const before = await hasAddress();
      await cluster.runOn("db-1", "mariadb", `ALTER USER root@localhost ${change}`);
      // The check tolerates five seconds without an answer.
      await sleep(10_000);
      for (const answer of await onAll("mariadb -e 'SELECT 1' 2>&1 || true")) match(answer, /^ERROR (1045|4151) /);
      deepEqual(await hasAddress(), before);
      await cluster.refresh();
      match(await cluster.up(names), /secure db-1/);
      await assertHealthy(1);
    });
});
