import { deepEqual, equal, match } from "node:assert/strict";
import { CassandraTrial } from "../lives/cassandra/trial";

const three = ["events-1", "events-2", "events-3"];
const six = [...three, "events-4", "events-5", "events-6"];
/** Rows of 100 KiB: 1 GiB on each of three members. */
const ballast = 10_486;

describe("a Cassandra cluster that grows to six members and shrinks again, on real guests", function () {
  const trial = new CassandraTrial(this);

  it("is created, and takes a gibibyte of rows", async () => {
    const configuration = { write_request_timeout: "10s", read_request_timeout: "30s", range_request_timeout: "30s" };
    await trial.want({ volumeSize: 6, configuration });
    await trial.up();
    await trial.whole(three);
    await trial.fill("ballast", { rows: ballast });
    await trial.write();
  });

  it("grows by one member for each rack", async () => {
    await trial.want({ members: 6 });
    await trial.during("grow 3 to 6", () => trial.up());
    await trial.whole(six);
    await trial.nothingToDo();
  });

  it("lets nobody leave while a member lacks room for the rows that it would get", async () => {
    const [guest, hog] = [trial.cluster.guest("events-1"), "/var/lib/datastore/hog"];
    await guest.look(`fallocate -l $(($(df -m --output=avail /var/lib/datastore | tail -n 1) - 700))M ${hog}`);
    await trial.want({ members: 3 });
    match(
      await trial.refused(["up", "--yes", "--skip-preview"]),
      /events-1 would get about 0\.\d GiB, and has 0\.\d GiB free/,
    );
    await guest.look(`rm ${hog}`);
    deepEqual(await trial.servers(), six);
    await trial.want({ members: 6 });
    await trial.up();
    await trial.whole(six);
  });

  it("goes on without a member that is gone for good, and shrinks to three, though the run is killed", async () => {
    await trial.during("forget one, shrink to 3", async () => {
      await trial.lose("events-6");
      await trial.want({ members: 3, forget: ["events-6"] });
      match((await trial.previewed()).join("; "), /repair .*remove .*events-6.*leave events-5; .*leave events-4/);
      await trial.cutAndUp("remove", "kill -9 of the CLI", 5000);
    });
    deepEqual(await trial.servers(), three);
    await trial.whole(three);
    equal(await trial.count("ballast"), ballast);
    await trial.want({ forget: [] });
    await trial.up();
    await trial.nothingToDo();
  });

  it("lost no acknowledged row in all that", () => trial.nothingLost());
});
