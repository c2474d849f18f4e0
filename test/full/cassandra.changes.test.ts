import { deepEqual, equal, match, ok } from "node:assert/strict";
import { powerCut, powerOn } from "../../devcloud";
import { CassandraTrial } from "../lives/cassandra/trial";

const three = ["events-1", "events-2", "events-3"];
const restarts = three.map((name) => `restart ${name}`);
const verified = `verify ${three.join(" ")}`;

describe("a Cassandra cluster that is changed, and that fails, on real guests", function () {
  const trial = new CassandraTrial(this);

  it("is created, and written to", async () => {
    await trial.up();
    await trial.whole(three);
    await trial.write();
  });

  it("gets a setting that servers take while they run, and none restarts", async () => {
    const before = await trial.starts();
    await trial.want({ configuration: { compaction_throughput: "32MiB/s" } });
    deepEqual(await trial.previewed(), [`configure ${three.join(" ")} (compaction_throughput live)`, verified]);
    await trial.during("a live setting", () => trial.up());
    deepEqual(await trial.starts(), before);
    for (const name of three) match(await trial.cluster.guest(name).look("nodetool getcompactionthroughput"), /\b32\b/);
    await trial.nothingToDo();
  });

  it("gets one that needs a restart, one member after another, though the run is killed", async () => {
    const before = await trial.starts();
    await trial.want({ configuration: { compaction_throughput: "32MiB/s", concurrent_reads: "16" } });
    deepEqual(await trial.previewed(), [
      `configure ${three.join(" ")} (concurrent_reads at a restart)`,
      ...restarts,
      verified,
    ]);
    await trial.during("a setting, killed", () => trial.cutAndUp("restart", "kill -9 of the CLI", 2000));
    await trial.whole(three);
    const now = await trial.starts();
    for (const name of three) ok(now[name] !== before[name], `${name} was not restarted`);
    await trial.nothingToDo();
  });

  it("gets the rows of a member again whose server and volume are gone", async () => {
    await trial.during("a lost member", async () => {
      await trial.lose("events-2");
      deepEqual(await trial.previewed(), [
        "install events-2",
        "mount events-2",
        "configure events-2",
        "repair events-1",
        "repair events-3",
        "join events-2 (gets all rows from the others)",
        verified,
      ]);
      await trial.up();
    });
    await trial.whole(three);
    await trial.nothingToDo();
  });

  it("comes back with all that was acknowledged when all lose power at once, without a run", async () => {
    await trial.during(
      "power lost on all",
      async () => {
        await powerCut(three);
        await powerOn(three);
        await trial.whole(three);
        await trial.untilItWrites();
      },
      { within: 300 },
    );
    await trial.refresh();
    await trial.nothingToDo();
  });

  it("stops, stays so, and starts again", async () => {
    await trial.want({ state: "stopped" });
    deepEqual(await trial.previewed(), [`hold ${three.join(" ")} (stopped until \`state\` is running again)`]);
    await trial.during(
      "stop and start",
      async () => {
        await trial.up();
        for (const name of three)
          match(await trial.cluster.guest(name).look("systemctl is-active cassandra || true"), /^(inactive|failed)$/m);
        await trial.nothingToDo();
        await trial.want({ state: "running" });
        match((await trial.previewed()).join("; "), /^start events-1 events-2 events-3; verify/);
        await trial.up();
      },
      { within: 600 },
    );
    await trial.whole(three);
    await trial.nothingToDo();
  });

  it("starts no member that was away for longer than deletes are remembered", async () => {
    const guest = trial.cluster.guest("events-3");
    const heartbeat = "/var/lib/datastore/cassandra/heartbeat";
    await trial.during("a member away for long", async () => {
      await guest.look(`systemctl stop cassandra; echo >${heartbeat}; touch -d '12 days ago' ${heartbeat}`);
      await trial.refresh();
      match(
        await trial.refused(["up", "--yes", "--skip-preview"]),
        /away for longer than its ring remembers deletes is not started.*gc_grace_seconds.*delete its server and its volume.*Only if all members went down together/s,
      );
      await guest.look(`rm ${heartbeat}`);
      await trial.up();
    });
    await trial.whole(three);
  });

  it("says how to open a member that was closed to clients, and restarts one that was drained", async () => {
    const guest = trial.cluster.guest("events-2");
    await trial.during("a drained member", async () => {
      await guest.look("nodetool disablebinary");
      match((await trial.cli("status")).all!, /sudo nodetool enablebinary/);
      await guest.look("nodetool enablebinary");
      equal((await trial.cli("status")).exitCode, 0);
      await guest.look("nodetool drain");
      await trial.refresh();
      match((await trial.previewed()).join("; "), /^restart events-2 \(if it still answers nobody\)/);
      await trial.up();
    });
    await trial.whole(three);
    await trial.nothingToDo();
  });

  it("has its authority rotated by three changes, without a restart, and then refuses the former", async () => {
    const guest = trial.cluster.guest("events-1");
    await guest.look("cp /etc/datastores/cassandra/identity.pem /root/former.pem");
    const before = await trial.starts();
    await trial.want({ authorities: ["1", "2"] });
    await trial.during("trust another authority", () => trial.up());
    await trial.trust();
    await trial.want({ authorities: ["2", "1"] });
    await trial.during("another authority signs", () => trial.up());
    await trial.want({ authorities: ["2"] });
    deepEqual(await trial.previewed(), [`configure ${three.join(" ")} (drops authority 1)`, verified]);
    await trial.during("drop the former authority", () => trial.up());
    await trial.whole(three);
    deepEqual(await trial.starts(), before);
    const { caCertificate } = await trial.outputs<{ caCertificate: string }>();
    for (const name of three) {
      const answerTo = (identity: string) =>
        trial.handshake(
          "events-1",
          `-tls1_2 -connect ${trial.cluster.address(name)}:7000`,
          caCertificate,
          `-cert ${identity}`,
        );
      match(await answerTo("/root/former.pem"), /alert/);
      equal(await answerTo("/etc/datastores/cassandra/identity.pem"), "Verification: OK\n");
    }
    await trial.nothingToDo();
  });

  it("gets another flavor, one member after another", async () => {
    await trial.want({ flavor: "m1.medium" });
    deepEqual(await trial.previewed(), [...three.map((name) => `resize ${name} (m1.medium)`), verified]);
    await trial.during("another flavor", () => trial.up(), { within: 120 });
    await trial.whole(three);
    await trial.nothingToDo();
  });

  it("lost no acknowledged row in all that", () => trial.nothingLost());

  it("gets another password, and the former one ends", async () => {
    const { password: former } = await trial.outputs<{ password: string }>();
    const password = "another-pass-w0rd";
    await trial.want({ password });
    deepEqual(await trial.previewed(), ["secure events-1 (new password, 1 former ends)", verified]);
    await trial.up();
    for (const name of three) {
      equal(await trial.letsIn(name, "admin", password), true, name);
      equal(await trial.letsIn(name, "admin", former), false, name);
    }
    await trial.nothingToDo();
  });
});
