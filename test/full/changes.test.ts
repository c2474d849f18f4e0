import { deepEqual, equal, match, ok } from "node:assert/strict";
import { exec, powerCut, powerOn } from "../../devcloud";
import { GaleraFixture } from "../harness/galera/fixture";
import { until } from "../harness/fixture";

const three = ["orders-1", "orders-2", "orders-3"];
const five = [...three, "orders-4", "orders-5"];

/** Tests changes other than growing and shrinking: reverts, server replacements and permanent losses. */
describe("a Galera cluster on real guests whose owner changes their mind, and loses servers and volumes", function () {
  const fixture = new GaleraFixture(this);

  it("is created, and takes rows from now on", async () => {
    await fixture.up();
    await fixture.whole(three);
    await fixture.write();
  });

  /** Counts how often orders-1 lost contact with a member that did not announce that it was leaving. */
  const silences = () => fixture.told("orders-1", "suspecting");

  it("reverts an interrupted grow: the members that joined leave, and their servers are deleted", async () => {
    await fixture.setConfig({ members: 5 });
    await fixture.during("grow cut, then taken back", async () => {
      await fixture.cutAt(["join orders-5"], "a lost SSH connection", 5000);
      await fixture.setConfig({ members: 3 });
      await fixture.refresh();
      deepEqual(await fixture.previewed(), [
        `configure ${three.join(" ")}`,
        "leave orders-5",
        "leave orders-4",
        `verify ${three.join(" ")}`,
      ]);
      await fixture.up();
    });
    deepEqual(await fixture.servers(), three);
    await fixture.whole(three);
    await fixture.nothingToDo();
  });

  it("reverts a killed grow, and stops the new members before deleting them although the state does not list them", async () => {
    const before = await silences();
    await fixture.setConfig({ members: 5 });
    await fixture.during("grow killed, then taken back", async () => {
      await fixture.cutAt(["join orders-5"], "kill -9 of the CLI", 5000);
      await fixture.setConfig({ members: 3 });
      await fixture.up();
    });
    deepEqual(await fixture.servers(), three);
    await fixture.whole(three);
    equal(await silences(), before, "a member fell silent instead of leaving");
    await fixture.refresh();
    deepEqual(await fixture.previewed(), ["configure orders-1 orders-2 orders-3", `verify ${three.join(" ")}`]);
    await fixture.up();
    await fixture.nothingToDo();
  });

  it("grows to five", async () => {
    await fixture.setConfig({ members: 5 });
    await fixture.during("grow 3 to 5", fixture.up);
    await fixture.whole(five);
  });

  it("replaces a server on request, and keeps its volume", async () => {
    const [before, tablespaces] = [await silences(), await fixture.tablespaces()];
    await fixture.setConfig({ replace: ["orders-2"] });
    deepEqual(await fixture.previewed(), [
      "install orders-2",
      "mount orders-2",
      "configure orders-2",
      "join orders-2",
      `verify ${five.join(" ")}`,
    ]);
    await fixture.during('replace: ["orders-2"]', fixture.up);
    await fixture.whole(five);
    deepEqual(await fixture.gotAllAnew(tablespaces), []);
    equal(await silences(), before, "orders-2 fell silent instead of leaving");
    await fixture.nothingToDo();
    await fixture.setConfig({ replace: [] });
    await fixture.up();
    await fixture.whole(five);
  });

  it("refuses to shrink while a leaving member is lost, and shrinks once it is listed in `forget`", async () => {
    await fixture.during("shrink with a leaver gone for ever", async () => {
      const before = await silences();
      await powerCut(["orders-5"]);
      await until("orders-5 to be out", async () => (await fixture.wsrep("orders-1")).wsrep_cluster_size === "4");
      ok((await silences()) > before, "a member that loses power falls silent");
      await fixture.setConfig({ members: 3 });
      match(
        await fixture.refused(["up", "--yes", "--skip-preview"]),
        /orders-5 is unreachable .*If a member being removed is permanently lost, list it in forget: \["orders-5"\]/,
      );
      deepEqual(await fixture.servers(), five);
      await fixture.setConfig({ forget: ["orders-5"] });
      deepEqual(await fixture.previewed(), [
        `configure ${three.join(" ")}`,
        "leave orders-5",
        "leave orders-4",
        `verify ${three.join(" ")}`,
      ]);
      await fixture.up();
    });
    deepEqual(await fixture.servers(), three);
    await fixture.whole(three);
    await fixture.setConfig({ forget: [] });
    await fixture.up();
    await fixture.nothingToDo();
  });

  it("recreates a member that lost its server and its volume, with a full state transfer", async () => {
    const before = await fixture.tablespaces();
    await exec(["openstack", "--os-cloud", "devcloud", "server", "delete", "--wait", "orders-3"]);
    const { stdout } = await exec([
      "openstack",
      "--os-cloud",
      "devcloud",
      "volume",
      "list",
      "-f",
      "value",
      "-c",
      "ID",
      "--name",
      "orders-3",
    ]);
    await exec(["openstack", "--os-cloud", "devcloud", "volume", "delete", stdout.trim()]);
    await fixture.refresh();
    deepEqual(await fixture.previewed(), [
      "install orders-3",
      "mount orders-3",
      "configure orders-3",
      "join orders-3",
      `verify ${three.join(" ")}`,
    ]);
    await fixture.during("replace a lost server and volume", fixture.up);
    await fixture.whole(three);
    deepEqual(await fixture.gotAllAnew(before), ["orders-3"]);
    await fixture.nothingToDo();
  });

  it("rejoins a member whose data MariaDB cannot open after a power loss during a state transfer", async () => {
    const before = await fixture.tablespaces();
    const on = (command: string) => fixture.cluster.guest("orders-3").probe(command);
    await on(
      "systemctl stop mariadb; cd /var/lib/datastore/mysql; head -c 1M ibdata1 >torn; chown mysql: torn; mv torn ibdata1",
    );
    await fixture.refresh();
    deepEqual(await fixture.previewed(), ["join orders-3", `verify ${three.join(" ")}`]);
    await fixture.during("join over a torn state transfer", fixture.up);
    await fixture.whole(three);
    deepEqual(await fixture.gotAllAnew(before), ["orders-3"]);
    match(await on("cd /var/lib/datastore; stat -c %s mysql.cut-*/ibdata1"), /^1048576$/m);
    // The copy can be deleted, and the next test needs the space on this small volume.
    await on("rm -r /var/lib/datastore/mysql.cut-*");
    await fixture.nothingToDo();
  });

  it("is recovered after all members lose power during DDL, when Galera has lost its position and its view", async () => {
    await fixture.cluster.sql(
      "orders-1",
      "CREATE TABLE written.wide (id INT PRIMARY KEY, filler CHAR(200)) ENGINE=InnoDB; USE written; INSERT INTO wide SELECT seq, REPEAT('x', 200) FROM seq_1_to_200000",
    );
    await fixture.during(
      "power cut of all in a change of tables",
      async () => {
        const halted = Promise.all(
          three.map((name) =>
            fixture.cluster
              .guest(name)
              .probe(
                "for i in $(seq 3000); do grep -q '^uuid: *00000000-' /var/lib/datastore/mysql/grastate.dat && break; sleep 0.01; done; systemctl kill -s STOP mariadb; cd /var/lib/datastore/mysql; rm gvwstate.dat; sync -f .; grep ^uuid: grastate.dat",
              ),
          ),
        );
        await fixture.cluster
          .guest("orders-1")
          .probe(
            "setsid -f mariadb -e 'ALTER TABLE written.wide ADD COLUMN more CHAR(100) DEFAULT 1, ALGORITHM=COPY' >/dev/null 2>&1",
          );
        for (const uuid of await halted) match(uuid, /^uuid: *00000000-/);
        await powerCut(three);
        await powerOn(three);
        await fixture.again();
        await fixture.refresh();
        const [first, ...rest] = await fixture.previewed();
        match(first!, /^stop|^recover/);
        console.log(`        ${[first, ...rest].join("; ")}`);
        await fixture.up();
      },
      { within: 300, patience: 3 },
    );
    await fixture.whole(three);
    const columns = await Promise.all(
      three.map((name) => fixture.cluster.sql(name, "CHECK TABLE written.wide; SHOW COLUMNS FROM written.wide")),
    );
    equal(new Set(columns).size, 1);
    match(columns[0]!, /\tOK$/m);
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());

  it("refuses to join members to a cluster that was bootstrapped manually from older data, and recovers the newer data", async () => {
    const on = (name: string, command: string) => fixture.cluster.guest(name).probe(command);
    await on("orders-3", "systemctl stop mariadb");
    // More than a start writes by itself.
    await fixture.cluster.sql(
      "orders-1",
      `CREATE TABLE written.later (id INT PRIMARY KEY); ${Array.from({ length: 200 }, (_, id) => `INSERT INTO written.later VALUES (${id});`).join(" ")}`,
    );
    for (const name of ["orders-2", "orders-1"]) await on(name, "systemctl stop mariadb");
    await on(
      "orders-3",
      "sed -i 's/^safe_to_bootstrap: 0/safe_to_bootstrap: 1/' /var/lib/datastore/mysql/grastate.dat; galera_new_cluster",
    );
    await fixture.refresh();
    match(
      await fixture.refused(["preview"]),
      /cannot join a member that has newer writes than the running cluster.*the cluster was bootstrapped without orders-1, orders-2 and the data has diverged\. To keep the data of orders-1, orders-2, do this on the running members: stop the database, run `mv/s,
    );
    await on(
      "orders-3",
      'systemctl stop mariadb; mv /var/lib/datastore/mysql /var/lib/datastore/mysql.aside; sed -i \'s/"hasHadData":true/"hasHadData":false/\' /var/lib/datastore/.datastore.json',
    );
    await fixture.refresh();
    deepEqual(await fixture.previewed(), [
      "recover orders-1",
      "join orders-2",
      "join orders-3",
      `verify ${three.join(" ")}`,
    ]);
    await fixture.up();
    await fixture.whole(three);
    for (const name of three) equal(await fixture.cluster.sql(name, "SELECT COUNT(*) FROM written.later"), "200");
  });

  it("leaves nothing in the cloud when it is destroyed", async () => {
    await fixture.setConfig({ deletionProtection: false });
    await fixture.up();
    await fixture.stack.pulumi(["destroy", "--yes", "--skip-preview"]);
    deepEqual(await fixture.servers(), []);
  });
});
