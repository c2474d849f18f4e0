import { deepEqual, doesNotMatch, match, ok } from "node:assert/strict";
import { GaleraFixture } from "../harness/galera/fixture";
import { takeForOlder } from "../harness/older";

const three = ["orders-1", "orders-2", "orders-3"];

describe("a Galera cluster that gets the newest release, on real guests", function () {
  const fixture = new GaleraFixture(this);
  const installed = (name: string) =>
    fixture.cluster.guest(name).probe("dpkg-query -W -f '${Version}\\n' mariadb-server mariadb-server-core galera-4");

  it("is created with packages that apt considers outdated, and written to", async () => {
    await fixture.up();
    await fixture.whole(three);
    for (const name of three) {
      await takeForOlder(fixture.cluster.guest(name), ["mariadb", "libmariadb", "galera"]);
      match(await installed(name), /~old/);
    }
    await fixture.write();
  });

  it("upgrades one member at a time, with incremental state transfers", async () => {
    const [before, tablespaces] = [await fixture.starts(), await fixture.tablespaces()];
    await fixture.setConfig({ upgradeTrigger: "once" });
    deepEqual(await fixture.previewed(), [
      `configure ${three.join(" ")} (upgradeTrigger at a restart)`,
      ...three.map((name) => `restart ${name}`),
      `verify ${three.join(" ")}`,
    ]);
    await fixture.during("newest release", () => fixture.up());
    await fixture.whole(three);
    const now = await fixture.starts();
    for (const name of three) {
      ok(now[name] !== before[name], `${name} was not restarted`);
      doesNotMatch(await installed(name), /~old/);
      match(await fixture.cluster.guest(name).probe("apt-mark showhold"), /^mariadb-server$/m);
    }
    deepEqual(await fixture.gotAllAnew(tablespaces), []);
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());
});
