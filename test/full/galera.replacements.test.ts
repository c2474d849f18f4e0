import { deepEqual, match, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { GaleraFixture } from "../harness/galera/fixture";
import { createImage } from "../harness/image";

const three = ["orders-1", "orders-2", "orders-3"];

describe("a Galera cluster whose key pair, zones and volume type change, on real guests", function () {
  const fixture = new GaleraFixture(this);
  const letIn = async (key: string) => Promise.all(three.map((name) => fixture.admits(name, key)));

  it("is created, and written to", async () => {
    await fixture.up();
    await fixture.whole(three);
    await fixture.write();
  });

  it("rotates its SSH key without a restart, although both steps are killed, and then rejects the previous key", async () => {
    const before = await fixture.starts();
    const former = await fixture.newKey();
    deepEqual(await fixture.previewed(), [
      `admit ${three.join(" ")} (new key)`,
      `dismiss ${three.join(" ")} (previous key)`,
    ]);
    await fixture.during(
      "a new key, killed twice",
      async () => {
        await fixture.cutAt(["admit"], "kill -9 of the CLI", 400);
        await fixture.cutAt(["dismiss"], "kill -9 of the CLI", 100);
        await fixture.up();
      },
      { within: 5 },
    );
    const present = readFileSync(fixture.stack.keyFile, "utf8");
    deepEqual(
      [await letIn(present), await letIn(former)],
      [
        [true, true, true],
        [false, false, false],
      ],
    );
    deepEqual(await fixture.starts(), before);
    const { stdout: state } = await fixture.stack.pulumi(["stack", "export"]);
    ok(
      !state.includes("PRIVATE KEY") &&
        !state.includes(present.split("\n")[2]!) &&
        !state.includes(former.split("\n")[2]!),
    );
    await fixture.nothingToDo();
  });

  it("moves members to new zones and a new volume type only as `replace` names them, although a run is killed", async () => {
    const wanted = {
      zones: { "orders-1": "az2", "orders-2": "az3", "orders-3": "az1" },
      types: { "orders-1": "fast", "orders-2": "fast", "orders-3": "fast" },
    };
    const before = await fixture.whereabouts();
    deepEqual(before.zones, { "orders-1": "az1", "orders-2": "az3", "orders-3": "az2" });
    await fixture.setConfig({ availabilityZones: ["az2", "az1", "az1"], volumeType: "fast" });
    match(
      await fixture.refused(["preview"]),
      /availabilityZones: cannot move members automatically[^]*orders-1 \(zone az1 to az2, volume type __DEFAULT__ to fast\), orders-2 \(volume type __DEFAULT__ to fast\), orders-3 \(zone az2 to az1,/,
    );
    for (const [index, name] of three.entries()) {
      const left = three.slice(index + 1);
      await fixture.setConfig({ replace: [name] });
      const said = await fixture.previewed();
      deepEqual(
        said.filter((line) => line.includes("still has to move")).map((line) => line.split(" ")[0]),
        left,
      );
      deepEqual(
        said.filter((line) => !line.includes("still has to move")),
        [...["install", "mount", "configure", "join"].map((step) => `${step} ${name}`), `verify ${three.join(" ")}`],
      );
      await fixture.during(
        `move ${name}${index === 1 ? ", killed" : ""}`,
        () => (index === 1 ? fixture.cutAndUp("join", "kill -9 of the CLI", 2000) : fixture.up()),
        { within: 10 },
      );
      await fixture.whole(three);
      const { zones, types, volumes } = await fixture.whereabouts();
      const moved = (of: Record<string, string>, from: Record<string, string>) =>
        Object.fromEntries(three.map((each) => [each, left.includes(each) ? from[each] : of[each]]));
      deepEqual([zones, types], [moved(wanted.zones, before.zones), moved(wanted.types, before.types)]);
      deepEqual(volumes, three, "the former volume is gone");
      const outputs = await fixture.outputs<{ zones: object; volumeTypes: object }>();
      deepEqual([outputs.zones, outputs.volumeTypes], [zones, types]);
      await fixture.nothingToDo();
    }
  });

  it("accepts the new key on servers that are rebuilt later", async () => {
    await createImage("debian-12-next");
    await fixture.setConfig({ image: "debian-12-next" });
    await fixture.during("rebuild", () => fixture.up(), { within: 10 });
    await fixture.whole(three);
    deepEqual(await letIn(readFileSync(fixture.stack.keyFile, "utf8")), [true, true, true]);
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());
});
