import { deepEqual, equal, match } from "node:assert/strict";
import { exec } from "../../devcloud";
import { CassandraTrial } from "../lives/cassandra/trial";
import { today } from "../lives/cuts";

const three = ["events-1", "events-2", "events-3"];
const image = "debian-12-again";

describe("a Cassandra cluster in two zones whose servers change, on real guests", function () {
  const trial = new CassandraTrial(this);

  it("is created, though Cassandra deals tokens for three copies to no ring of two racks", async () => {
    await trial.want({ zones: ["az1", "az2"] });
    await trial.up();
    await trial.whole(three);
    match(await trial.cluster.guest("events-2").look("nodetool status | grep -c az1"), /^2$/m);
    await trial.nothingToDo();
    await trial.fill("ballast", { rows: 200 });
    await trial.write();
  });

  it("gives the member that `replace` names a volume of another type, and its rows again", async () => {
    await trial.want({ volumeType: "fast", replace: ["events-2"] });
    match((await trial.previewed()).join("; "), /repair events-1; repair events-3; join events-2 \(gets all rows/);
    await trial.during("another volume type", () => trial.up());
    await trial.whole(three);
    equal((await trial.whereabouts()).types["events-2"], "fast");
    equal(await trial.count("ballast"), 200);
  });

  it(`gets another flavor, though a resize is cut by ${today.kind("resize", 20)}`, async () => {
    await trial.want({ flavor: "m1.medium" });
    const change = () => trial.cutAndUp("resize", today.kind("resize", 20), 15_000);
    await trial.during("another flavor, cut", change, { within: 120 });
    await trial.whole(three);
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
    const create = `openstack --os-cloud devcloud image create --property devcloud_tree=debian-12 ${image}`;
    await exec(["sh", "-c", `head -c 4096 /dev/zero | ${create}`]);
    for (const name of three) await trial.cluster.guest(name).look("touch /root/former-disk");
    await trial.want({ image });
    const change = () => trial.cutAndUp("rebuild", "kill -9 of the CLI", 15_000);
    await trial.during("another image, killed", change, { within: 120 });
    await trial.whole(three);
    for (const name of three) equal(await trial.cluster.guest(name).look("find /root -name former-disk"), "");
    await trial.nothingToDo();
  });

  it("lost no acknowledged row in all that", () => trial.nothingLost());

  it("leaves nothing in the cloud when it is destroyed", async () => deepEqual(await trial.destroy(), []));
});
