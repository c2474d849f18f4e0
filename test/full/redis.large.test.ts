import { deepEqual, equal } from "node:assert/strict";
import { powerCut, powerOn } from "../../devcloud";
import { named, RedisFixture } from "../harness/redis/fixture";

const blobs = 20_000;
const blobBytes = 100_000;
const hashes = 6;
const fields = 200_000;

/** Data that take seconds to write to a disk and to send, and keys that take long to move. */
describe("a Redis cluster with 2 GB of data, on real guests", function () {
  const fixture = new RedisFixture(this);
  this.timeout("40m");

  it("is created, filled, and written to", async () => {
    await fixture.setConfig({ volumeSize: 6, flavor: "m1.medium", maxMemory: "1500mb" });
    await fixture.up();
    await fixture.whole(named(3, 1));
    await fixture.write();
    await fixture.fillWithBlobs(blobs, blobBytes);
    await fixture.fillWithHashes(hashes, fields);
  });

  const whole = async () => {
    equal(await fixture.countBlobs(blobs, blobBytes), blobs);
    deepEqual(
      await fixture.hashLengths(hashes),
      Array.from({ length: hashes }, () => fields),
    );
  };

  it("restarts all members, with all data on the disk of each that takes over", async () => {
    fixture.settles = 600;
    await fixture.setConfig({ restartTrigger: "once" });
    await fixture.during("2 GB: restart of all six", () => fixture.up(), { within: 5 });
    // This loses everything that is not on disk yet, which may include the most recent writes.
    await fixture.during(
      "2 GB: power cut of all members",
      async () => {
        const { names } = fixture.cluster;
        await powerCut(names);
        await powerOn(names);
      },
      { within: 300, mayLose: 2 },
    );
    await whole();
  });

  it("grows to four shards, large keys and all, though a move is killed", async () => {
    await fixture.setConfig({ shards: 4 });
    await fixture.during(
      "2 GB: grow 3 to 4 shards, killed",
      () => fixture.cutAndUp("move", "kill -9 of the CLI", 3000),
      {
        within: 15,
      },
    );
    await fixture.whole(named(4, 1));
    await whole();
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged key", async () => {
    await fixture.nothingLost();
    await whole();
  });
});
