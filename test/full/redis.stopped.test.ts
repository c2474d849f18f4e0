import { deepEqual, equal, match, ok } from "node:assert/strict";
import { powerCut, powerOn } from "../../devcloud";
import { named, RedisFixture } from "../harness/redis/fixture";
import { until } from "../harness/fixture";

const six = named(3, 1);
const held = "(stopped until `state` is running again)";

describe("a Redis cluster that is stopped, and started again, on real guests", function () {
  const fixture = new RedisFixture(this);
  const units = () =>
    Promise.all(
      six.map(async (name) =>
        (await fixture.cluster.guest(name).probe(`systemctl show -P ActiveState ${fixture.server}`)).trim(),
      ),
    );
  const boot = async (name: string) => {
    await powerCut([name]);
    await powerOn([name]);
    await until(`${name} to have booted, and its server to be kept stopped`, async () => {
      await fixture.again();
      return (await fixture.told(name, "not started: its cluster was stopped", `-b -u ${fixture.server}`)) > 0;
    });
  };
  let primaries: Record<string, string>;
  const [isPrimary, isReplica] = [
    (name: string) => Object.values(primaries).includes(name),
    (name: string) => !Object.values(primaries).includes(name),
  ];

  it("is created, and written to", async () => {
    await fixture.up();
    await fixture.whole(six);
    await fixture.write();
    await fixture.fill(20_000);
    primaries = await fixture.primaries();
  });

  it("stops replicas before primaries, stays stopped after reboots, and starts again, although the runs are killed", () =>
    fixture.during(
      "stop, boots, start, each killed",
      async () => {
        await fixture.setConfig({ state: "stopped" });
        deepEqual(await fixture.previewed(), [
          `hold ${six.filter(isReplica).join(" ")} ${held}`,
          `hold ${six.filter(isPrimary).join(" ")} ${held}`,
        ]);
        equal(await fixture.cutAt(["hold"], "kill -9 of the CLI", 1500), "hold");
        equal(await fixture.cutAt(["hold"], "kill -9 of the CLI", 300), "hold");
        await fixture.up();
        deepEqual(
          await units(),
          six.map(() => "inactive"),
        );
        await fixture.nothingToDo();

        await boot(primaries["1"]!);
        await boot(six.find(isReplica)!);
        deepEqual(
          await units(),
          six.map(() => "inactive"),
        );
        await fixture.refresh();
        await fixture.nothingToDo();
        const { all, exitCode } = await fixture.cli("status");
        equal(exitCode, 0, all);
        ok(
          six.every((name) => new RegExp(`${name} .*stopped`).test(all!)),
          all,
        );

        await fixture.setConfig({ maxMemory: "300mb" });
        match(
          await fixture.refused(["preview"]),
          /sessions: cannot change maxMemory while the cluster is stopped\. Set state to running together with this change, or revert the change/,
        );
        await fixture.setConfig({ maxMemory: "256mb" });

        await fixture.setConfig({ state: "running" });
        deepEqual(await fixture.previewed(), [
          `start ${six.filter(isPrimary).join(" ")}`,
          `start ${six.filter(isReplica).join(" ")}`,
          `verify ${six.join(" ")}`,
        ]);
        equal(await fixture.cutAt(["start"], "kill -9 of the CLI", 300), "start");
        await fixture.up();
      },
      { within: 900 },
    ));

  it("is healthy afterwards, and each shard has the same primary", async () => {
    await fixture.whole(six);
    deepEqual(await fixture.primaries(), primaries);
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged key", () => fixture.nothingLost());
});
