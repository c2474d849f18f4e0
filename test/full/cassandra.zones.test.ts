import { deepEqual, equal, match } from "node:assert/strict";
import { exec } from "../../devcloud";
import { releases } from "../../tools/cassandra";
import { CassandraFixture } from "../harness/cassandra/fixture";
import { today } from "../harness/interruptions";
import { until } from "../harness/fixture";
import { shortenWaits } from "../harness/cassandra/waits";
import { createImage } from "../harness/image";

const [old, next] = releases;
const three = ["events-1", "events-2", "events-3"];
const image = "debian-12-again";

describe("a Cassandra cluster in two zones whose servers change, on real guests", function () {
  const fixture = new CassandraFixture(this);
  before(shortenWaits);
  const on = (name: string, command: string) => fixture.cluster.guest(name).probe(command);
  const releasesThatRun = () =>
    Promise.all(three.map(async (name) => /[\d.]+$/m.exec(await on(name, "nodetool version"))?.[0]));

  /** Downgrades the members to the older release. This runs as a job, because it takes longer than a probe may. */
  async function goBack(): Promise<void> {
    const apt = "apt-get -qq -y --allow-downgrades --allow-change-held-packages -o Dpkg::Options::=--force-confold";
    const job = `systemctl stop cassandra; ${apt} install cassandra=${old}; apt-mark hold cassandra; systemctl start cassandra`;
    for (const name of three) await on(name, `systemd-run --quiet --unit=go-back sh -c '${job}'`);
    for (const name of three)
      await until(
        `${name} to have ${old}`,
        async () => (await on(name, "systemctl is-active go-back || true")) !== "active\n",
        900,
      );
    await fixture.whole(three);
  }

  it("is created, although Cassandra cannot allocate tokens for three replicas in two racks", async () => {
    await fixture.setConfig({ zones: ["az1", "az2"] });
    await fixture.up();
    await fixture.whole(three);
    match(await on("events-2", "nodetool status | grep -c az1"), /^2$/m);
    match(await on("events-2", "nodetool getconcurrency RequestResponseStage"), /^RequestResponseStage +0 +2$/m);
    await fixture.nothingToDo();
    await fixture.fill("ballast", { rows: 200 });
  });

  it(`goes from ${old} to ${next}, one member after another, though the run is killed`, async () => {
    await goBack();
    deepEqual(await releasesThatRun(), [old, old, old]);
    await fixture.write();
    await fixture.setConfig({ upgradeTrigger: "once" });
    deepEqual((await fixture.previewed()).slice(0, -1).sort(), [
      `configure ${three.join(" ")} (upgradeTrigger at a restart)`,
      ...three.map((name) => `restart ${name}`),
    ]);
    await fixture.during("another release, killed", () => fixture.cutAndUp("restart", "kill -9 of the CLI", 15_000));
    await fixture.whole(three);
    deepEqual(await releasesThatRun(), [next, next, next]);
    for (const name of three) match(await on(name, "apt-mark showhold"), /^cassandra$/m);
    await fixture.nothingToDo();
  });

  it("gives the member that `replace` names a volume of another type, and its rows again", async () => {
    await fixture.setConfig({ volumeType: "fast", replace: ["events-2"] });
    match(
      (await fixture.previewed()).join("; "),
      /repair events-\d \(the token ranges of events-2\); join events-2 \(streams all its data/,
    );
    await fixture.during("another volume type", () => fixture.up());
    await fixture.whole(three);
    equal((await fixture.whereabouts()).types["events-2"], "fast");
    equal(await fixture.count("ballast"), 200);
  });

  it(`changes its flavor, although a resize is interrupted by ${today.kind("resize", 20)}`, async () => {
    await fixture.setConfig({ flavor: "m1.medium" });
    const change = () => fixture.cutAndUp("resize", today.kind("resize", 20), 15_000);
    await fixture.during("another flavor, cut", change, { within: 120 });
    await fixture.whole(three);
    const servers = await exec([
      "openstack",
      "--os-cloud",
      "devcloud",
      "server",
      "list",
      "-f",
      "value",
      "-c",
      "Flavor",
    ]);
    deepEqual(servers.stdout.split("\n"), ["m1.medium", "m1.medium", "m1.medium"]);
  });

  it("gets another image, though the run is killed in a rebuild", async () => {
    await createImage(image);
    for (const name of three) await on(name, "touch /root/former-disk");
    await fixture.setConfig({ image });
    const change = () => fixture.cutAndUp("rebuild", "kill -9 of the CLI", 15_000);
    await fixture.during("another image, killed", change, { within: 120 });
    await fixture.whole(three);
    for (const name of three) equal(await on(name, "find /root -name former-disk"), "");
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());

  it("leaves nothing in the cloud when it is destroyed", async () => deepEqual(await fixture.destroy(), []));
});
