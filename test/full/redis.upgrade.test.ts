import { deepEqual, equal, match, ok } from "node:assert/strict";
import { named, RedisFixture } from "../harness/redis/fixture";

const three = named(3, 1);

describe("a Redis cluster that gets another major version, on real guests", function () {
  const fixture = new RedisFixture(this);
  const each = (command: string) =>
    Promise.all(three.map(async (name) => (await fixture.cluster.guest(name).probe(command)).trim()));

  it("is created with packages that are held, and written to", async () => {
    await fixture.setConfig({ version: "7.0" });
    await fixture.up();
    await fixture.whole(three);
    deepEqual(
      await each("apt-mark showhold | grep -cx redis-server || true"),
      three.map(() => "1"),
    );
    await fixture.write();
  });

  it("upgrades shard by shard, replicas first and each primary after a switchover, although the run is killed", async () => {
    const primaries = await fixture.primaries();
    await fixture.setConfig({ version: "8.0", image: "debian-13" });
    const steps = await fixture.previewed();
    for (const shard of ["1", "2", "3"]) {
      const of = steps.filter((line) => line.includes(`sessions-${shard}-`) && !line.startsWith("verify"));
      const [replica, primary] = [`sessions-${shard}-${primaries[shard]!.endsWith("-1") ? 2 : 1}`, primaries[shard]!];
      const anew = (name: string) => [
        `rebuild ${name} (debian-13, 7.0 to 8.0)`,
        `install ${name} (7.0 to 8.0)`,
        ...["mount", "configure", "start", "join"].map((step) => `${step} ${name}`),
      ];
      deepEqual(of, [...anew(replica), `promote ${replica}`, ...anew(primary)]);
    }
    await fixture.during(
      "7.0 to 8.0, killed",
      async () => {
        await fixture.cutAt(["start"], "kill -9 of the CLI", 300);
        await fixture.cutAndUp("promote", "kill -9 of the CLI", 0);
      },
      { within: 2 },
    );
    await fixture.whole(three);
    for (const name of three) match(await fixture.ask(name, "INFO", "server"), /^redis_version:8\.0\./m);
    for (const shown of await each(
      "cat /var/lib/datastore/.written-by; stat -c %U /var/lib/datastore/redis/appendonlydir",
    ))
      equal(shown, "8.0\nredis");
    ok((await fixture.ask(three[0]!, "DBSIZE")) !== "0");
    await fixture.nothingToDo();
  });

  it("refuses a downgrade", async () => {
    await fixture.setConfig({ version: "7.0", image: "debian-12" });
    match(
      await fixture.refused(["preview"]),
      /refused: cannot downgrade a member whose data were opened by a newer version.*sessions-1-1(, sessions-\d-\d){5} have 8\.0 installed and data written by 8\.0.*set `version` to "8\.0"/,
    );
    await fixture.setConfig({ version: "8.0", image: "debian-13" });
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged key", () => fixture.nothingLost());
});
