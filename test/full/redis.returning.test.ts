import { deepEqual, match } from "node:assert/strict";
import { named, RedisFixture } from "../harness/redis/fixture";

const six = named(3, 1);
const data = "/var/lib/datastore/redis";

describe("a Redis cluster to which members come back, on real guests", function () {
  const fixture = new RedisFixture(this);
  const replica = async () => {
    const { 2: primary } = await fixture.primaries();
    return six.find((name) => name.startsWith("sessions-2-") && name !== primary)!;
  };

  it("is created, with data that take long to read, and written to", async () => {
    await fixture.setConfig({ configuration: { "key-load-delay": 2000 } });
    await fixture.up();
    await fixture.whole(six);
    await fixture.write();
    await fixture.fill(150_000);
  });

  it("waits for a member that still reads its data, and then gives it the settings that the others have", async () => {
    const name = await replica();
    await fixture.setConfig({ configuration: { "key-load-delay": 0, "maxmemory-policy": "allkeys-lru" } });
    await fixture.during(
      "a live setting while a member reads its data",
      async () => {
        await fixture.cluster.guest(name).probe("systemctl kill --signal=KILL redis-server");
        const { stdout } = await fixture.up();
        match(stdout, new RegExp(`waiting for the server on ${name} to load its data: `));
        match(stdout, new RegExp(`step 2/3 start ${name}`));
      },
      { within: 5 },
    );
    for (const each of six) match(await fixture.ask(each, "INFO", "memory"), /maxmemory_policy:allkeys-lru/, each);
    await fixture.whole(six);
    await fixture.nothingToDo();
  });

  it("rejoins a member that lost power after CLUSTER MEET, before it had saved its peers", async () => {
    const name = await replica();
    await fixture.during(
      "a member that all know and that knows nobody",
      async () => {
        await fixture.cluster.guest(name).probe(`systemctl stop redis-server
rm -r ${data}/appendonlydir
sed -i -n 's/myself,slave [0-9a-f]*/myself,master -/p' ${data}/cluster/nodes.conf
echo 'vars currentEpoch 0 lastVoteEpoch 0' >>${data}/cluster/nodes.conf
sed -i 's/"hasHadData": *true/"hasHadData":false/' /var/lib/datastore/.datastore.json
sync -f ${data}`);
        await fixture.refresh();
        deepEqual((await fixture.previewed()).slice(0, 2), [`start ${name}`, `join ${name}`]);
        await fixture.up();
      },
      { within: 5 },
    );
    await fixture.whole(six);
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged key", () => fixture.nothingLost());
});
