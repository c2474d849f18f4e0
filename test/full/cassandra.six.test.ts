import { deepEqual, equal, match } from "node:assert/strict";
import { releases } from "../../tools/cassandra";
import { CassandraTrial } from "../lives/cassandra/trial";

const [old, next] = releases;
const three = ["events-1", "events-2", "events-3"];
const six = [...three, "events-4", "events-5", "events-6"];
/** Rows of 100 KiB: 1 GiB on each of three members. */
const ballast = 10_486;

describe("a Cassandra cluster that gets another release, and three more members, on real guests", function () {
  const trial = new CassandraTrial(this);
  const installed = async (name: string) =>
    (await trial.cluster.guest(name).look("dpkg-query -W -f '${Version}' cassandra")).trim();
  /** As if the member were from a time when there was no later release. */
  const goBack = (name: string) =>
    trial.cluster
      .guest(name)
      .look(
        `apt-get -qq -y --allow-downgrades --allow-change-held-packages -o Dpkg::Options::=--force-confold install cassandra=${old} 2>&1; systemctl restart cassandra`,
      );

  it(`is created with ${old}, and written to`, async () => {
    await trial.want({ volumeSize: 6, configuration: { write_request_timeout: "10s" } });
    await trial.up();
    await trial.whole(three);
    for (const name of three) {
      await goBack(name);
      await trial.whole(three);
    }
    await trial.write();
  });

  it(`gets ${next}, one member after another, though the run is killed`, async () => {
    await trial.want({ upgradeTrigger: "once" });
    deepEqual(await trial.previewed(), [
      `configure ${three.join(" ")} (upgradeTrigger at a restart)`,
      ...three.map((name) => `restart ${name}`),
      `verify ${three.join(" ")}`,
    ]);
    await trial.during("another release, killed", () => trial.cutAndUp("restart", "kill -9 of the CLI", 15_000));
    await trial.whole(three);
    for (const name of three) equal(await installed(name), next);
    for (const name of three) match(await trial.cluster.guest(name).look("apt-mark showhold"), /^cassandra$/m);
    await trial.nothingToDo();
  });

  it("takes a gibibyte of rows", () => trial.fill("ballast", { rows: ballast }));

  it("grows by one member for each rack", async () => {
    await trial.want({ members: 6 });
    await trial.during("grow 3 to 6", () => trial.up());
    await trial.whole(six);
    await trial.nothingToDo();
  });

  it("lets nobody leave while a member lacks room for the rows that it would get", async () => {
    const [guest, hog] = [trial.cluster.guest("events-1"), "/var/lib/datastore/hog"];
    await guest.look(`fallocate -l $(($(df -m --output=avail /var/lib/datastore | tail -n 1) - 700))M ${hog}`);
    await trial.want({ members: 3 });
    match(
      await trial.refused(["up", "--yes", "--skip-preview"]),
      /events-1 would get about 0\.\d GiB, and has 0\.\d GiB free/,
    );
    await guest.look(`rm ${hog}`);
    deepEqual(await trial.servers(), six);
    await trial.want({ members: 6 });
    await trial.up();
    await trial.whole(six);
  });

  it("goes on without a member that is gone for good, and shrinks to three, though the run is killed", async () => {
    await trial.during("forget one, shrink to 3", async () => {
      await trial.loseMember("events-6");
      await trial.want({ members: 3, forget: ["events-6"] });
      match((await trial.previewed()).join("; "), /repair .*remove .*events-6.*leave events-5; .*leave events-4/);
      await trial.cutAndUp("remove", "kill -9 of the CLI", 5000);
    });
    deepEqual(await trial.servers(), three);
    await trial.whole(three);
    equal(await trial.count("ballast"), ballast);
    await trial.want({ forget: [] });
    await trial.up();
    await trial.nothingToDo();
  });

  it("lost no acknowledged row in all that", () => trial.nothingLost());
});
