import { deepEqual, equal, match } from "node:assert/strict";
import { CassandraFixture } from "../harness/cassandra/fixture";

const three = ["events-1", "events-2", "events-3"];
const six = [...three, "events-4", "events-5", "events-6"];
/** Rows of 100 KiB: 1 GiB on each of three members. */
const ballast = 10_486;

describe("a Cassandra cluster that grows to six members and shrinks again, on real guests", function () {
  const fixture = new CassandraFixture(this);

  it("is created, and takes a gibibyte of rows", async () => {
    const configuration = { write_request_timeout: "10s", read_request_timeout: "30s", range_request_timeout: "30s" };
    await fixture.setConfig({ volumeSize: 6, configuration });
    await fixture.up();
    await fixture.whole(three);
    await fixture.fill("ballast", { rows: ballast });
    await fixture.write();
  });

  it("grows by one member for each rack", async () => {
    await fixture.setConfig({ members: 6 });
    await fixture.during("grow 3 to 6", () => fixture.up());
    await fixture.whole(six);
    await fixture.nothingToDo();
  });

  it("refuses to shrink while a member lacks the space for the rows that it would receive", async () => {
    const [guest, hog] = [fixture.cluster.guest("events-1"), "/var/lib/datastore/hog"];
    await guest.probe(`fallocate -l $(($(df -m --output=avail /var/lib/datastore | tail -n 1) - 700))M ${hog}`);
    await fixture.setConfig({ members: 3 });
    match(
      await fixture.refused(["up", "--yes", "--skip-preview"]),
      /events-1 would receive about 0\.\d GiB, and has 0\.\d GiB free/,
    );
    await guest.probe(`rm ${hog}`);
    deepEqual(await fixture.servers(), six);
    await fixture.setConfig({ members: 6 });
    await fixture.up();
    await fixture.whole(six);
  });

  it("goes on without a member that is gone for good, and shrinks to three, though the run is killed", async () => {
    await fixture.during("forget one, shrink to 3", async () => {
      await fixture.lose("events-6");
      await fixture.setConfig({ members: 3, forget: ["events-6"] });
      match((await fixture.previewed()).join("; "), /repair .*remove .*events-6.*leave events-5; .*leave events-4/);
      await fixture.cutAndUp("remove", "kill -9 of the CLI", 5000);
    });
    deepEqual(await fixture.servers(), three);
    await fixture.whole(three);
    equal(await fixture.count("ballast"), ballast);
    await fixture.setConfig({ forget: [] });
    await fixture.up();
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());
});
