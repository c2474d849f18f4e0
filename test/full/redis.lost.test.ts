import { equal, match, ok } from "node:assert/strict";
import { named, RedisFixture } from "../harness/redis/fixture";

const six = named(3, 1);
const data = "/var/lib/datastore/redis";

describe("a Redis cluster that lost data of its own, on real guests", function () {
  const fixture = new RedisFixture(this);
  const pair = async (shard: "1" | "2" | "3"): Promise<[primary: string, replica: string]> => {
    const { [shard]: primary } = await fixture.primaries();
    return [primary!, six.find((name) => name.startsWith(`sessions-${shard}-`) && name !== primary)!];
  };
  const on = (name: string, command: string) => fixture.cluster.guest(name).probe(command);
  const stopped = (names: string[]) => Promise.all(names.map((name) => on(name, "systemctl stop redis-server")));
  const emptied = (names: string[]) => Promise.all(names.map((name) => on(name, `mv ${data} ${data}.lost`)));
  const started = (names: string[]) => Promise.all(names.map((name) => on(name, "systemctl start redis-server")));
  /** Runs the package's commands that a refusal suggests, in order. Pulumi prints the refusal more than once. */
  const followed = async (refusal: string): Promise<void> => {
    const commands = new Set(
      [...refusal.matchAll(/`npx pulumi-openstack-datastores ([^`]*)`/g)].map(([, words]) => words!),
    );
    for (const words of commands) {
      console.log(`        ${words}`);
      const { exitCode, all } = await fixture.cli(...words.split(" "));
      equal(exitCode, 0, all);
    }
  };

  it("is created, and written to", async () => {
    await fixture.up();
    await fixture.whole(six);
    await fixture.write();
    await fixture.fill(20_000);
  });

  it("promotes a replica whose primary lost its data, after the suggested manual recovery", async () => {
    const [primary, replica] = await pair("1");
    await fixture.during(
      "a primary's data lost while its replica was down",
      async () => {
        await stopped([replica, primary]);
        await emptied([primary]);
        await started([primary, replica]);
        await fixture.refresh();
        const refusal = await fixture.refused(["preview"]);
        match(refusal, /refused: cannot change the cluster while the keys of some slots are missing/);
        await followed(refusal);
        await fixture.refresh();
        match(
          (await fixture.previewed()).join("; "),
          new RegExp(`^clean ${primary}; start ${primary}; join ${primary}; verify `),
        );
        await fixture.up();
      },
      { patience: 3, mayLose: 2, within: 240 },
    );
    await fixture.whole(six);
    await fixture.nothingToDo();
  });

  it("continues without the keys of a shard that lost all of them, after the suggested manual recovery", async () => {
    const both = await pair("3");
    const keys = async () =>
      new Map(
        await Promise.all(
          Object.values(await fixture.primaries()).map(
            async (name) => [name, Number(await fixture.ask(name, "DBSIZE"))] as const,
          ),
        ),
      );
    const sum = (of: Map<string, number>, without: string[] = []) =>
      [...of].reduce((all, [name, count]) => (without.includes(name) ? all : all + count), 0);
    const kept = sum(await keys(), both);
    ok(kept > 10_000);
    await stopped(both);
    await emptied(both);
    await started(both);
    await fixture.refresh();
    const refusal = await fixture.refused(["preview"]);
    match(refusal, /refused: cannot change the cluster while the keys of some slots are missing/);
    await followed(refusal);
    await fixture.refresh();
    match(
      (await fixture.previewed()).join("; "),
      /^clean sessions-3-1 sessions-3-2; start sessions-3-1 sessions-3-2; join sessions-3-1; join sessions-3-2; move sessions-\d-\d to sessions-3-1 \(5461 slots\); verify /,
    );
    await fixture.up();
    await fixture.whole(six);
    // Which slots come back is the plan's choice: with them go their keys.
    ok(sum(await keys()) >= kept);
    await fixture.nothingToDo();
  });
});
