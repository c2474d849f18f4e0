import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { exec, powerCut, powerOn } from "../../devcloud";
import { PerconaTrial } from "../lives/galera/percona";
import { until } from "../lives/trial";

const three = ["orders-1", "orders-2", "orders-3"];

describe("a cluster of Percona XtraDB Cluster's stand-in that grows, shrinks and fails, on real guests", function () {
  const trial = new PerconaTrial(this, "8.4");
  const on = (name: string, command: string) => trial.cluster.guest(name).look(command);

  it("is created though the run is killed, and lets in its administrator alone", async () => {
    await trial.cutAndUp("bootstrap", "kill -9 of the CLI", 2000);
    await trial.whole(three);
    const { rootPassword } = await trial.outputs<{ rootPassword: string }>();
    for (const name of three) {
      equal(await trial.letsIn(name, rootPassword), true, name);
      equal(await trial.letsIn(name, "another"), false, name);
    }
    equal((await trial.cli("status")).exitCode, 0);
    await trial.nothingToDo();
    await trial.write();
  });

  it("is strict on each member, also on the one that began it, and starts no server in another unit", async () => {
    await trial.cluster.sql("orders-1", "CREATE DATABASE own; CREATE TABLE own.old (id INT PRIMARY KEY) ENGINE=MyISAM");
    for (const name of three)
      await rejects(trial.cluster.sql(name, "INSERT INTO own.old VALUES (1)"), /non-transactional storage engine/);
    await rejects(on("orders-2", "systemctl start mysql@bootstrap"), /masked/);
  });

  it("grows, though a joining member loses power", async () => {
    await trial.want({ members: 5 });
    await trial.during("grow 3 to 5, cut", () => trial.cutAndUp("join", "a power cut of the guest", 8000));
    await trial.whole([...three, "orders-4", "orders-5"]);
    await trial.nothingToDo();
  });

  it("shrinks", async () => {
    await trial.want({ members: 3 });
    await trial.during("shrink 5 to 3", () => trial.up());
    deepEqual(await trial.servers(), three);
    await trial.whole(three);
  });

  it("replaces a lost server, which gets only the writes that it missed", async () => {
    const before = await trial.tablespaces();
    await trial.during("replace a lost server", async () => {
      await exec(["openstack", "--os-cloud", "devcloud", "server", "delete", "--wait", "orders-2"]);
      await trial.refresh();
      await trial.up();
    });
    await trial.whole(three);
    deepEqual(await trial.gotAllAnew(before), []);
  });

  it("keeps the rows of a member that the others excluded, also when somebody restarts it", async () => {
    await trial.during("an excluded member", async () => {
      await trial.cluster.sql(
        "orders-2",
        `CREATE TABLE own.rows_of_2 (id INT PRIMARY KEY);
SET SESSION wsrep_on = OFF; INSERT INTO own.rows_of_2 VALUES (1); SET SESSION wsrep_on = ON; UPDATE own.rows_of_2 SET id = 2`,
      );
      const state = async () => (await trial.wsrep("orders-2")).wsrep_local_state_comment;
      await until("orders-2 to be excluded", async () => (await state()) === "Inconsistent");
      equal(await on("orders-2", "systemctl restart mysql; systemctl is-active mysql || true"), "inactive\n");
      await trial.refresh();
      await trial.up();
      match(await on("orders-2", "ls /var/lib/datastore/mysql.differs-*/own"), /^rows_of_2\.ibd$/m);
    });
    await trial.whole(three);
  });

  it("is recovered from the newest data after all were killed and their views lost", async () => {
    const crash =
      "systemctl stop datastores-recovery; systemctl kill -s KILL mysql; systemctl stop mysql; rm -f /var/lib/datastore/mysql/gvwstate.dat";
    const recover = async () => {
      await Promise.all(three.map((name) => on(name, crash)));
      await trial.refresh();
      match((await trial.previewed()).join("; "), /^recover orders-\d; join orders-\d; join orders-\d; verify/);
      await trial.up();
    };
    await trial.during("recover after a full outage", recover, { within: 300, patience: 3 });
    await trial.whole(three);
  });

  it("has all that was acknowledged after all lost power at once", async () => {
    const outage = async () => {
      await powerCut(three);
      await powerOn(three);
      await trial.refresh();
      await trial.up();
      await trial.untilItWrites();
    };
    await trial.during("power lost on all", outage, { within: 400, patience: 3 });
    await trial.whole(three);
  });

  it("stops, and starts again", async () => {
    const pause = async () => {
      await trial.want({ state: "stopped" });
      await trial.up();
      for (const name of three) equal(await on(name, "systemctl is-active mysql || true"), "inactive\n");
      await trial.want({ state: "running" });
      await trial.up();
    };
    await trial.during("stop and start", pause, { within: 300, patience: 3 });
    await trial.whole(three);
    await trial.nothingToDo();
  });

  it("lost no acknowledged row in all that", () => trial.nothingLost());

  it("leaves nothing in the cloud when it is destroyed", async () => deepEqual(await trial.destroy(), []));
});
