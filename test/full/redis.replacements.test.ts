import { deepEqual, match } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { named, RedisFixture } from "../harness/redis/fixture";

const three = named(3, 1);

describe("a Redis cluster whose key pair, zones and volume type change, on real guests", function () {
  const fixture = new RedisFixture(this);
  const letIn = async (key: string) => Promise.all(three.map((name) => fixture.admits(name, key)));

  it("is created, and written to", async () => {
    await fixture.up();
    await fixture.whole(three);
    await fixture.write();
  });

  it("rotates its SSH key without a restart, although the run is killed, and then rejects the previous key", async () => {
    const before = [await fixture.starts(), await fixture.primaries()];
    const former = await fixture.newKey();
    deepEqual(await fixture.previewed(), [
      `admit ${three.join(" ")} (new key)`,
      `dismiss ${three.join(" ")} (previous key)`,
    ]);
    await fixture.during("a new key, killed", () => fixture.cutAndUp("admit", "kill -9 of the CLI", 600), {
      within: 2,
    });
    deepEqual(
      [await letIn(readFileSync(fixture.stack.keyFile, "utf8")), await letIn(former)],
      [three.map(() => true), three.map(() => false)],
    );
    deepEqual([await fixture.starts(), await fixture.primaries()], before);
    await fixture.nothingToDo();
  });

  it("moves a replica to another zone and volume type when it is named, and a primary once another has taken over", async () => {
    const before = await fixture.whereabouts();
    const { 1: primary = "" } = await fixture.primaries();
    const replica = three.find((name) => name.startsWith("sessions-1-") && name !== primary)!;
    const zones = ["az2", "az3", "az1"];
    await fixture.setConfig({ availabilityZones: zones, volumeType: "fast" });
    match(
      await fixture.refused(["preview"]),
      /availabilityZones: cannot move members automatically[^]*sessions-1-1 \(zone az1 to az2, volume type __DEFAULT__ to fast\)/,
    );
    await fixture.setConfig({ replace: [primary] });
    match(
      await fixture.refused(["preview"]),
      new RegExp(
        `cannot replace a primary's server before one of its replicas has taken over[^]*If ${replica} must be replaced too`,
      ),
    );
    const moved: string[] = [];
    for (const name of [replica, primary]) {
      if (name === primary) {
        await fixture.setConfig({ replace: [], restartTrigger: "hand over" });
        await fixture.during("restart all, so that each replica takes over", () => fixture.up(), { within: 2 });
        deepEqual((await fixture.primaries())["1"], replica);
      }
      moved.push(name);
      await fixture.setConfig({ replace: [name] });
      const said = await fixture.previewed();
      deepEqual(
        said.filter((line) => line.includes("still has to move")).map((line) => line.split(" ")[0]),
        three.filter((each) => !moved.includes(each)),
      );
      deepEqual(
        said.filter((line) => !line.includes("still has to move")),
        [
          ...["install", "mount", "configure", "start", "join"].map((step) => `${step} ${name}`),
          `verify ${three.join(" ")}`,
        ],
      );
      await fixture.during(
        `move ${name === replica ? "a replica" : "who was its primary"}`,
        () => (name === replica ? fixture.cutAndUp("join", "kill -9 of the CLI", 500) : fixture.up()),
        { within: 2 },
      );
      await fixture.whole(three);
      const now = await fixture.whereabouts();
      const zoneOf = (each: string) => zones[(Number(each.split("-")[1]) - 1 + Number(each.split("-")[2]) - 1) % 3];
      deepEqual(
        now.zones,
        Object.fromEntries(three.map((each) => [each, moved.includes(each) ? zoneOf(each) : before.zones[each]])),
      );
      deepEqual(
        now.types,
        Object.fromEntries(three.map((each) => [each, moved.includes(each) ? "fast" : "__DEFAULT__"])),
      );
      deepEqual(now.volumes, three, "the former volume is gone");
      await fixture.nothingToDo();
    }
  });

  it("has lost no acknowledged key", () => fixture.nothingLost());
});
