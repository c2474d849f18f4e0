import { deepEqual, equal, match, ok } from "node:assert/strict";
import { powerCut, powerOn } from "../../devcloud";
import { CassandraFixture } from "../harness/cassandra/fixture";

const three = ["events-1", "events-2", "events-3"];
const restarts = three.map((name) => `restart ${name}`);
const verified = `verify ${three.join(" ")}`;

describe("a Cassandra cluster that is changed, and that fails, on real guests", function () {
  const fixture = new CassandraFixture(this);

  it("is created, and written to", async () => {
    await fixture.up();
    await fixture.whole(three);
    await fixture.write();
  });

  it("applies a dynamic setting without a restart", async () => {
    const before = await fixture.starts();
    await fixture.setConfig({ configuration: { compaction_throughput: "32MiB/s" } });
    deepEqual(await fixture.previewed(), [`configure ${three.join(" ")} (compaction_throughput live)`, verified]);
    await fixture.during("a live setting", () => fixture.up());
    deepEqual(await fixture.starts(), before);
    for (const name of three)
      match(await fixture.cluster.guest(name).probe("nodetool getcompactionthroughput"), /\b32\b/);
    await fixture.nothingToDo();
  });

  it("applies a static setting with a rolling restart, although the run is killed", async () => {
    const before = await fixture.starts();
    await fixture.setConfig({ configuration: { compaction_throughput: "32MiB/s", concurrent_reads: "16" } });
    deepEqual(await fixture.previewed(), [
      `configure ${three.join(" ")} (concurrent_reads at a restart)`,
      ...restarts,
      verified,
    ]);
    await fixture.during("a setting, killed", () => fixture.cutAndUp("restart", "kill -9 of the CLI", 2000));
    await fixture.whole(three);
    const now = await fixture.starts();
    for (const name of three) ok(now[name] !== before[name], `${name} was not restarted`);
    await fixture.nothingToDo();
  });

  it("restores the rows of a member whose server and volume are lost", async () => {
    await fixture.during("a lost member", async () => {
      await fixture.lose("events-2");
      deepEqual(await fixture.previewed(), [
        "install events-2",
        "mount events-2",
        "configure events-2",
        "repair events-1 (the token ranges of events-2)",
        "join events-2 (streams all its data from the other members)",
        verified,
      ]);
      await fixture.up();
    });
    await fixture.whole(three);
    await fixture.nothingToDo();
  });

  it("recovers all acknowledged rows without a run after all members lose power at once", async () => {
    await fixture.during(
      "power lost on all",
      async () => {
        await powerCut(three);
        await powerOn(three);
        await fixture.whole(three);
        await fixture.untilItWrites();
      },
      { within: 300 },
    );
    await fixture.refresh();
    await fixture.nothingToDo();
  });

  it("stops, stays so, and starts again", async () => {
    await fixture.setConfig({ state: "stopped" });
    deepEqual(await fixture.previewed(), [`hold ${three.join(" ")} (stopped until \`state\` is running again)`]);
    await fixture.during(
      "stop and start",
      async () => {
        await fixture.up();
        for (const name of three)
          match(
            await fixture.cluster.guest(name).probe("systemctl is-active cassandra || true"),
            /^(inactive|failed)$/m,
          );
        await fixture.nothingToDo();
        await fixture.setConfig({ state: "running" });
        match((await fixture.previewed()).join("; "), /^start events-1 events-2 events-3; verify/);
        await fixture.up();
      },
      { within: 600 },
    );
    await fixture.whole(three);
    await fixture.nothingToDo();
  });

  it("refuses to start a member that was down for longer than gc_grace_seconds", async () => {
    const guest = fixture.cluster.guest("events-3");
    const heartbeat = "/var/lib/datastore/cassandra/heartbeat";
    await fixture.during("a member away for long", async () => {
      await guest.probe(`systemctl stop cassandra; echo >${heartbeat}; touch -d '12 days ago' ${heartbeat}`);
      await fixture.refresh();
      match(
        await fixture.refused(["up", "--yes", "--skip-preview"]),
        /cannot start a member that was down for longer than gc_grace_seconds.*Seen: .*gc_grace_seconds.*set-aside events-3.*Only if all members went down together/s,
      );
      await guest.probe(`rm ${heartbeat}`);
      await fixture.up();
    });
    await fixture.whole(three);
  });

  it("explains how to reopen a member's client port, and restarts a drained member", async () => {
    const guest = fixture.cluster.guest("events-2");
    await fixture.during("a drained member", async () => {
      await guest.probe("nodetool disablebinary");
      match((await fixture.cli("status")).all!, /sudo nodetool enablebinary/);
      await guest.probe("nodetool enablebinary");
      equal((await fixture.cli("status")).exitCode, 0);
      await guest.probe("nodetool drain");
      await fixture.refresh();
      match((await fixture.previewed()).join("; "), /^restart events-2 \(if still unresponsive\)/);
      await fixture.up();
    });
    await fixture.whole(three);
    await fixture.nothingToDo();
  });

  it("rotates its CA in three changes without a restart, and then rejects the previous CA", async () => {
    const guest = fixture.cluster.guest("events-1");
    await guest.probe("cp /etc/datastores/cassandra/identity.pem /root/former.pem");
    const before = await fixture.starts();
    await fixture.setConfig({ authorities: ["1", "2"] });
    await fixture.during("trust another authority", () => fixture.up());
    await fixture.trust();
    await fixture.setConfig({ authorities: ["2", "1"] });
    await fixture.during("another authority signs", () => fixture.up());
    await fixture.setConfig({ authorities: ["2"] });
    deepEqual(await fixture.previewed(), [`configure ${three.join(" ")} (drops authority 1)`, verified]);
    await fixture.during("drop the former authority", () => fixture.up());
    await fixture.whole(three);
    deepEqual(await fixture.starts(), before);
    const { caCertificate } = await fixture.outputs<{ caCertificate: string }>();
    for (const name of three) {
      const answerTo = (identity: string) =>
        fixture.handshake(
          "events-1",
          `-tls1_2 -connect ${fixture.cluster.address(name)}:7000`,
          caCertificate,
          `-cert ${identity}`,
        );
      match(await answerTo("/root/former.pem"), /alert/);
      equal(await answerTo("/etc/datastores/cassandra/identity.pem"), "Verification: OK\n");
    }
    await fixture.nothingToDo();
  });

  it("changes its flavor, one member at a time", async () => {
    await fixture.setConfig({ flavor: "m1.medium" });
    deepEqual(await fixture.previewed(), [...three.map((name) => `resize ${name} (m1.medium)`), verified]);
    await fixture.during("another flavor", () => fixture.up(), { within: 120 });
    await fixture.whole(three);
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());

  it("changes its password and revokes the previous one", async () => {
    const { password: former } = await fixture.outputs<{ password: string }>();
    const password = "another-pass-w0rd";
    await fixture.setConfig({ password });
    deepEqual(await fixture.previewed(), ["secure events-1 (new password, 1 former password revoked)", verified]);
    await fixture.up();
    for (const name of three) {
      equal(await fixture.letsIn(name, "admin", password), true, name);
      equal(await fixture.letsIn(name, "admin", former), false, name);
    }
    await fixture.nothingToDo();
  });
});
