import { deepEqual, equal, match } from "node:assert/strict";
import { CassandraFixture } from "../harness/cassandra/fixture";
import { until } from "../harness/fixture";

const three = ["events-1", "events-2", "events-3"];
const four = [...three, "events-4"];
/** Rows of 100 KiB: at 1 MiB a second their stream lasts long enough to be broken. */
const ballast = 1000;
const slow = { stream_throughput_outbound: "1MiB/s", entire_sstable_stream_throughput_outbound: "1MiB/s" };

// events-1 and events-4 share a rack, so the ballast moves between these two. The keyspace `single` has one copy of
// each row: its streams to and from the other racks end at once, and no other member hides a row that was left out.
describe("a Cassandra cluster whose streams break in the middle, on real guests", function () {
  const fixture = new CassandraFixture(this);
  let singles = 0;

  async function writeSingles(): Promise<void> {
    await fixture.fill("single", { copies: 1, first: singles, rows: 200, bytes: 10 });
    singles += 200;
  }
  const countSingles = () => fixture.count("single");

  /** Runs `pulumi up`, kills the server of `victim` once `mover` has streamed 5 MB, and returns the run's output. */
  async function breakStream(mover: string, victim: string): Promise<string> {
    const isUnderWay = async () => {
      const streams = await fixture.cluster.guest(mover).probe("sleep 4; nodetool netstats");
      return [...streams.matchAll(/Already .*, (\d+) bytes total/g)].some(([, bytes]) => Number(bytes) > 5e6);
    };
    const crash = async () => {
      await until(`${mover} to stream`, isUnderWay, 1200);
      await fixture.cluster.guest(victim).probe("systemctl kill -s KILL cassandra");
    };
    const [said] = await Promise.all([fixture.refused(["up", "--yes", "--skip-preview"]), crash()]);
    const isBack = async () =>
      (await fixture.cluster.guest(victim).probe("systemctl is-active cassandra")) === "active\n";
    await until(`systemd to start ${victim} again`, isBack, 300);
    return said;
  }

  it("is created, and filled", async () => {
    await fixture.setConfig({ configuration: { ...slow, write_request_timeout: "10s" } });
    await fixture.up();
    await fixture.whole(three);
    await fixture.fill("ballast", { rows: ballast });
    await writeSingles();
    await fixture.write();
  });

  it("grows in the next run after the stream's source crashed", async () => {
    await fixture.setConfig({ members: 4 });
    await fixture.during(
      "grow 3 to 4, the giver killed",
      async () => {
        match(
          await breakStream("events-1", "events-1"),
          /events-4 could not join, because a stream failed.*Run `pulumi up` again/,
        );
        match((await fixture.up()).stdout, /\d+ KiB streamed/);
      },
      { within: 300 },
    );
    await fixture.whole(four);
    equal(await countSingles(), singles);
  });

  it("keeps a member that crashed while it left, which then takes writes again", async () => {
    await fixture.setConfig({ members: 3 });
    match(await breakStream("events-4", "events-4"), /events-4 could not decommission, and still has its data/);
    await fixture.settled();
    await writeSingles();
  });

  it("shrinks and keeps those writes, although the stream's target crashed", async () => {
    await fixture.during(
      "shrink 4 to 3, the taker killed",
      async () => {
        match(await breakStream("events-4", "events-1"), /events-4 could not decommission, and still has its data/);
        await fixture.up();
      },
      { within: 300 },
    );
    deepEqual(await fixture.servers(), three);
    await fixture.whole(three);
    equal(await countSingles(), singles);
  });

  it("replaces a lost member in the next run after a stream's source crashed", async () => {
    await fixture.asClient((driver) => driver.execute("DROP KEYSPACE single"));
    await fixture.during(
      "a lost member, a giver killed",
      async () => {
        await fixture.lose("events-3");
        match(await breakStream("events-1", "events-1"), /events-3 could not join, because a stream failed/);
        await fixture.up();
      },
      { within: 300 },
    );
    await fixture.whole(three);
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());
});
