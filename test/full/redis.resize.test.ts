import { equal, match, ok } from "node:assert/strict";
import { exec } from "../../devcloud";
import { createImage } from "../harness/image";
import { named, RedisFixture } from "../harness/redis/fixture";

const three = named(3, 1);

describe("a Redis cluster whose servers get another flavor, and another image, on real guests", function () {
  const fixture = new RedisFixture(this);
  const shown = (what: "flavor" | "image") =>
    Promise.all(
      three.map(
        async (name) =>
          (await exec(["openstack", "--os-cloud", "devcloud", "server", "show", name, "-c", what, "-f", "json"]))
            .stdout,
      ),
    );

  it("is created, and written to", async () => {
    await fixture.up();
    await fixture.whole(three);
    await fixture.write();
  });

  it("resizes by shard, replicas first and each primary after a switchover, although the run is killed during Nova's resize", async () => {
    const primaries = await fixture.primaries();
    await fixture.setConfig({ flavor: "m1.medium" });
    const steps = await fixture.previewed();
    for (const shard of ["1", "2", "3"]) {
      const ofShard = steps
        .filter((line) => line.startsWith(`resize sessions-${shard}-`))
        .map((line) => line.split(" ")[1]!);
      equal(ofShard.length, 2);
      equal(ofShard[1], primaries[shard]);
    }
    await fixture.during(
      "resize, killed",
      async () => {
        await fixture.cutAt(["resize"], "kill -9 of the CLI", 4000);
        await fixture.up();
      },
      { within: 60 },
    );
    await fixture.whole(three);
    for (const flavor of await shown("flavor")) ok(flavor.includes("m1.medium"), flavor);
    await fixture.nothingToDo();
  });

  it("rebuilds all members with a new image, and keeps their volumes", async () => {
    await createImage("debian-12-next");
    await fixture.setConfig({ image: "debian-12-next" });
    match(
      (await fixture.previewed()).join("; "),
      /^rebuild (sessions-\d-\d) \(debian-12-next\); install \1; mount \1; configure \1; /,
    );
    await fixture.during("rebuild", () => fixture.up(), { within: 60 });
    await fixture.whole(three);
    for (const image of await shown("image")) ok(image.includes("debian-12-next"), image);
    for (const name of three) match(await fixture.cluster.guest(name).probe("ls /var/lib/datastore"), /^redis$/m);
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged key", () => fixture.nothingLost());
});
