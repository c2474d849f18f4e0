import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { exec, powerCut, powerOn } from "../../devcloud";
import { PerconaFixture } from "../harness/galera/percona";
import { until } from "../harness/fixture";

const three = ["orders-1", "orders-2", "orders-3"];

describe("a cluster of Percona XtraDB Cluster's stand-in that grows, shrinks and fails, on real guests", function () {
  const fixture = new PerconaFixture(this, "8.4");
  const on = (name: string, command: string) => fixture.cluster.guest(name).probe(command);

  it("is created although the run is killed, and accepts only its administrator's password", async () => {
    await fixture.cutAndUp("bootstrap", "kill -9 of the CLI", 2000);
    await fixture.whole(three);
    const { rootPassword } = await fixture.outputs<{ rootPassword: string }>();
    for (const name of three) {
      equal(await fixture.letsIn(name, rootPassword), true, name);
      equal(await fixture.letsIn(name, "another"), false, name);
    }
    equal((await fixture.cli("status")).exitCode, 0);
    await fixture.nothingToDo();
    await fixture.write();
  });

  it("enforces strict mode on every member, including the bootstrap member, and masks the bootstrap unit", async () => {
    await fixture.cluster.sql(
      "orders-1",
      "CREATE DATABASE own; CREATE TABLE own.old (id INT PRIMARY KEY) ENGINE=MyISAM",
    );
    for (const name of three)
      await rejects(fixture.cluster.sql(name, "INSERT INTO own.old VALUES (1)"), /non-transactional storage engine/);
    await rejects(on("orders-2", "systemctl start mysql@bootstrap"), /masked/);
  });

  it("grows, though a joining member loses power", async () => {
    await fixture.setConfig({ members: 5 });
    await fixture.during("grow 3 to 5, cut", () => fixture.cutAndUp("join", "a power cut of the guest", 8000));
    await fixture.whole([...three, "orders-4", "orders-5"]);
    await fixture.nothingToDo();
  });

  it("shrinks", async () => {
    await fixture.setConfig({ members: 3 });
    await fixture.during("shrink 5 to 3", () => fixture.up());
    deepEqual(await fixture.servers(), three);
    await fixture.whole(three);
  });

  it("replaces a lost server, which gets only the writes that it missed", async () => {
    const before = await fixture.tablespaces();
    await fixture.during("replace a lost server", async () => {
      await exec(["openstack", "--os-cloud", "devcloud", "server", "delete", "--wait", "orders-2"]);
      await fixture.refresh();
      await fixture.up();
    });
    await fixture.whole(three);
    deepEqual(await fixture.gotAllAnew(before), []);
  });

  it("keeps the rows of an evicted member, even if it is restarted manually", async () => {
    await fixture.during("an excluded member", async () => {
      await fixture.cluster.sql(
        "orders-2",
        `CREATE TABLE own.rows_of_2 (id INT PRIMARY KEY);
SET SESSION wsrep_on = OFF; INSERT INTO own.rows_of_2 VALUES (1); SET SESSION wsrep_on = ON; UPDATE own.rows_of_2 SET id = 2`,
      );
      const state = async () => (await fixture.wsrep("orders-2")).wsrep_local_state_comment;
      await until("orders-2 to be excluded", async () => (await state()) === "Inconsistent");
      equal(await on("orders-2", "systemctl restart mysql; systemctl is-active mysql || true"), "inactive\n");
      await fixture.refresh();
      await fixture.up();
      match(await on("orders-2", "ls /var/lib/datastore/mysql.differs-*/own"), /^rows_of_2\.ibd$/m);
    });
    await fixture.whole(three);
  });

  it("is recovered from the newest data after all were killed and their views lost", async () => {
    const crash =
      "systemctl stop datastores-recovery; systemctl kill -s KILL mysql; systemctl stop mysql; rm -f /var/lib/datastore/mysql/gvwstate.dat";
    const recover = async () => {
      await Promise.all(three.map((name) => on(name, crash)));
      await fixture.refresh();
      match((await fixture.previewed()).join("; "), /^recover orders-\d; join orders-\d; join orders-\d; verify/);
      await fixture.up();
    };
    await fixture.during("recover after a full outage", recover, { within: 300, patience: 3 });
    await fixture.whole(three);
  });

  it("keeps all acknowledged writes after all members lose power at once", async () => {
    const outage = async () => {
      await powerCut(three);
      await powerOn(three);
      await fixture.refresh();
      await fixture.up();
      await fixture.untilItWrites();
    };
    await fixture.during("power lost on all", outage, { within: 400, patience: 3 });
    await fixture.whole(three);
  });

  it("stops, and starts again", async () => {
    const pause = async () => {
      await fixture.setConfig({ state: "stopped" });
      await fixture.up();
      for (const name of three) equal(await on(name, "systemctl is-active mysql || true"), "inactive\n");
      await fixture.setConfig({ state: "running" });
      await fixture.up();
    };
    await fixture.during("stop and start", pause, { within: 300, patience: 3 });
    await fixture.whole(three);
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());

  it("leaves nothing in the cloud when it is destroyed", async () => deepEqual(await fixture.destroy(), []));
});
