import { deepEqual, equal, match, ok } from "node:assert/strict";
import { internodePort, cassandraYamlPath } from "../../provider/datastores/cassandra/configuration";
import { CassandraFixture } from "../harness/cassandra/fixture";
import { recoversFromReboot } from "../harness/reboots";
import { until } from "../harness/fixture";

const rows = 2000;
const two = ["events-1", "events-2"];
const retry = "datastores-cassandra-retry.service";

// The reverts run no `pulumi refresh`, and each `pulumi up` has `--skip-preview`.
describe("a Cassandra cluster on real guests after killed and reverted runs, and after reboots", function () {
  // With one copy of each row, no other member can stand in for one that is deleted too early.
  const fixture = new CassandraFixture(this, 1);
  const onSecond = (command: string) => fixture.runOn("events-2", command);
  const ringSize = async () => Object.keys(await fixture.ring("events-1")).length;

  async function hasTwoMembersAndAllRows(): Promise<void> {
    deepEqual(await fixture.servers(), two);
    deepEqual((await fixture.whereabouts()).volumes, two);
    deepEqual(fixture.cluster.names, two);
    equal(await fixture.count("single"), rows);
    await fixture.nothingToDo();
  }

  it(`is created with two members and ${rows} rows, and a client starts to write`, async () => {
    await fixture.setConfig({ members: 2, zones: ["az1"], deletionProtection: true });
    await fixture.up();
    await fixture.whole(two);
    await fixture.write();
    await fixture.fill("single", { copies: 1, rows, bytes: 200 });
  });

  it("moves the rows of a third member back before it deletes that member's server", async () => {
    const grow = async () => {
      await fixture.setConfig({ members: 3 });
      // After these steps the other members no longer have the rows that the new one took over.
      await fixture.killAfter("tidy", 2);
      equal(await ringSize(), 3);
      await fixture.setConfig({ members: 2 });
      ok((await fixture.stepsOfUp()).includes("leave events-3"));
    };
    await fixture.during("grow 2 to 3, killed and reverted", grow, { within: 120 });
    await hasTwoMembersAndAllRows();
  });

  it("takes a member back that had left the ring", async () => {
    const shrink = async () => {
      await fixture.setConfig({ members: 1 });
      await fixture.killAfter("leave");
      equal(await ringSize(), 1);
      await fixture.setConfig({ members: 2 });
      ok((await fixture.stepsOfUp()).includes("join events-2"));
    };
    await fixture.during("shrink 2 to 1, killed and reverted", shrink, { within: 120 });
    await hasTwoMembersAndAllRows();
  });

  it("installs the retry service on a member that lacks it, and restarts no server", async () => {
    const before = await fixture.starts();
    await onSecond(`systemctl disable --quiet ${retry}; rm /etc/systemd/system/${retry}`);
    await fixture.refresh();
    ok((await fixture.stepsOfUp()).includes("configure events-2"));
    equal(await onSecond(`systemctl is-enabled ${retry}`), "enabled");
    deepEqual(await fixture.starts(), before);
  });

  it("serves again by itself after all members reboot", () => recoversFromReboot(fixture, "reboot of all members"));

  it("serves again by itself when the seed returns after another member has reached its start limit", async () => {
    // The second member is then not a seed, like the fourth and later members of a larger cluster.
    await onSecond(`sed -i 's/,${fixture.cluster.address("events-2")}:${internodePort}//' ${cassandraYamlPath}`);
    // Each of its five starts then waits 4 seconds for another member, instead of 60.
    const setting = "[Service]\\nEnvironment=JVM_EXTRA_OPTS=-Dcassandra.ring_delay_ms=2000\\n";
    const file = "/etc/systemd/system/cassandra.service.d/impatient.conf";
    await onSecond(`printf '${setting}' >${file}`);
    const hasGivenUp = async () => (await onSecond("systemctl show -P ActiveState cassandra")) === "failed";
    const meanwhile = async () => {
      await until("events-2 to reach its start limit", hasGivenUp, 600);
      match(await onSecond("journalctl -q -b -o cat -n 200 -u cassandra"), /Unable to gossip with any peers/);
      await onSecond(`rm ${file}; systemctl daemon-reload`);
    };
    await recoversFromReboot(fixture, "reboot, the seed late", { names: ["events-1"], meanwhile });
    match(await onSecond(`journalctl -q -b -o cat -u ${retry}`), /a seed is back/);
  });

  it("has lost no acknowledged row", async () => {
    await fixture.nothingLost();
    equal(await fixture.count("single"), rows);
  });
});
