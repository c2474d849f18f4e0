import { deepEqual, equal } from "node:assert/strict";
import { exec } from "../../devcloud";
import { GaleraFixture } from "../harness/galera/fixture";
import { createImage } from "../harness/image";

const three = ["orders-1", "orders-2", "orders-3"];

describe("a Galera cluster whose servers get another flavor, and another image, on real guests", function () {
  const fixture = new GaleraFixture(this);
  const flavors = async () =>
    Promise.all(
      three.map(
        async (name) =>
          (await exec(["openstack", "--os-cloud", "devcloud", "server", "show", name, "-c", "flavor", "-f", "json"]))
            .stdout,
      ),
    );
  const bootsOf = async () =>
    Promise.all(
      three.map((name) =>
        fixture.cluster
          .guest(name)
          .probe("cat /proc/sys/kernel/random/boot_id; systemctl show -P UserspaceTimestampMonotonic"),
      ),
    );

  it("is created, and written to", async () => {
    await fixture.up();
    await fixture.whole(three);
    await fixture.write();
  });

  it("resizes the members whose flavor differs, one at a time, with incremental state transfers", async () => {
    const tablespaces = await fixture.tablespaces();
    const before = await bootsOf();
    await fixture.setConfig({ flavor: "m1.medium" });
    deepEqual(await fixture.previewed(), [
      "resize orders-1 (m1.medium)",
      "resize orders-3 (m1.medium)",
      `verify ${three.join(" ")}`,
    ]);
    await fixture.during("resize", () => fixture.up(), { within: 120 });
    await fixture.whole(three);
    for (const flavor of await flavors()) equal(flavor.includes("m1.medium"), true, flavor);
    const after = await bootsOf();
    deepEqual(
      three.filter((_, index) => after[index] !== before[index]),
      ["orders-1", "orders-3"],
    );
    deepEqual(await fixture.gotAllAnew(tablespaces), []);
    await fixture.nothingToDo();
  });

  it("resizes again, although the run is killed during Nova's resize", async () => {
    const other = ["--ram", "2048", "--disk", "20", "--vcpus", "1", "m1.other"];
    await exec(["openstack", "--os-cloud", "devcloud-admin", "flavor", "create", ...other]);
    await fixture.setConfig({ flavor: "m1.other" });
    await fixture.during(
      "another resize, killed",
      async () => {
        await fixture.cutAt(["resize"], "kill -9 of the CLI", 6000);
        await fixture.up();
      },
      { within: 180 },
    );
    await fixture.whole(three);
    const [first, second, third] = await flavors();
    deepEqual(
      [first, second, third].map((flavor) => flavor!.includes("m1.other")),
      [true, false, true],
    );
    await fixture.nothingToDo();
  });

  it("rebuilds all members with a new image, one at a time, keeping their volumes, with incremental state transfers", async () => {
    await createImage("debian-12-next");
    const tablespaces = await fixture.tablespaces();
    await fixture.setConfig({ image: "debian-12-next" });
    const anew = (name: string) => [
      `rebuild ${name} (debian-12-next)`,
      ...["install", "mount", "configure", "join"].map((step) => `${step} ${name}`),
    ];
    deepEqual(await fixture.previewed(), [...three.flatMap(anew), `verify ${three.join(" ")}`]);
    await fixture.during("rebuild", () => fixture.up(), { within: 240 });
    await fixture.whole(three);
    deepEqual(await fixture.gotAllAnew(tablespaces), []);
    for (const name of three)
      equal(
        (
          await exec(["openstack", "--os-cloud", "devcloud", "server", "show", name, "-c", "image", "-f", "json"])
        ).stdout.includes("debian-12-next"),
        true,
        name,
      );
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());
});
