import { deepEqual, equal, match } from "node:assert/strict";
import { CassandraFixture } from "../harness/cassandra/fixture";
import { createImage } from "../harness/image";

const three = ["events-1", "events-2", "events-3"];
const image = "debian-12-again";

describe("a Cassandra cluster that gets another major version and image, on real guests", function () {
  const fixture = new CassandraFixture(this);
  const majors = () =>
    Promise.all(
      three.map(async (name) => /\d+\.\d+/.exec(await fixture.cluster.guest(name).probe("nodetool version"))?.[0]),
    );

  it("is created with 4.1, and written to", async () => {
    await fixture.takePackagesOf("4.1");
    await fixture.setConfig({ version: "4.1" });
    await fixture.up();
    await fixture.whole(three);
    deepEqual(await majors(), ["4.1", "4.1", "4.1"]);
    await fixture.write();
  });

  it("does not grow and change its version in one run", async () => {
    // Debian 13 has no Java on which 5.0 runs.
    await createImage(image);
    await fixture.takePackagesOf("5.0");
    await fixture.setConfig({ version: "5.0", image, members: 4 });
    match(await fixture.refused(["preview"]), /cannot stream data between members with different major versions/);
    await fixture.setConfig({ members: 3 });
  });

  it("upgrades to 5.0 one member at a time and then rewrites its SSTables, although the run is killed twice", async () => {
    match(
      (await fixture.previewed()).join("; "),
      /rebuild events-1 \(.*4\.1 to 5\.0\).*start events-3; upgrade events-1/,
    );
    await fixture.during("4.1 to 5.0, killed twice", async () => {
      equal(await fixture.cutAt(["start"], "kill -9 of the CLI", 5000), "start");
      equal(await fixture.cutAt(["upgrade"], "kill -9 of the CLI", 0), "upgrade");
      match((await fixture.up()).stdout, /upgrade events-3 \(rewrites SSTables for 5\.0\)/);
    });
    await fixture.whole(three);
    deepEqual(await majors(), ["5.0", "5.0", "5.0"]);
    await fixture.nothingToDo();
  });

  it("refuses a downgrade", async () => {
    await fixture.setConfig({ version: "4.1", image: "debian-12" });
    match(await fixture.refused(["preview"]), /cannot downgrade a member whose data were opened by a newer version/);
    await fixture.setConfig({ version: "5.0", image });
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());

  it("leaves nothing in the cloud when it is destroyed", async () => deepEqual(await fixture.destroy(), []));
});
