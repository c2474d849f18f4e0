import { deepEqual, equal, match, notDeepEqual, rejects } from "node:assert/strict";
import { rowsOf } from "../lives/vertica/client";
import { VerticaTrial } from "../lives/vertica/trial";
import { createImage } from "../lives/image";

const kill = "kill -9 of the CLI";
const image = "debian-12-again";

describe("a cluster of Vertica's stand-in that is changed, on real guests", function () {
  const trial = new VerticaTrial(this);
  const valuesOf = (name: string) =>
    trial.column(
      `SELECT current_value FROM configuration_parameters WHERE parameter_name = '${name}' ORDER BY node_name`,
    );
  const processes = () =>
    Promise.all(trial.cluster.names.map((name) => trial.cluster.guest(name).look("pgrep -x vertica")));

  it("is created, and written to", async () => {
    await trial.up();
    await trial.again();
    await trial.write();
  });

  it("takes parameters for the database and for a node, and another password, without a restart", async () => {
    const [former, before] = [await trial.access(), await processes()];
    const memberConfiguration = JSON.stringify({ "warehouse-2": { MaxClientSessions: 70 } });
    await trial.want({ configuration: { MaxClientSessions: 60 }, memberConfiguration, password: "it's \\ :another" });
    await trial.during("parameters, password", async () => {
      await trial.up();
      await trial.changeOver();
    });
    deepEqual(await valuesOf("MaxClientSessions"), ["60", "70", "60"]);
    deepEqual(await processes(), before);
    await rejects(rowsOf(former, "SELECT 1"), /Invalid username or password/);
  });

  it("clears those, and restarts one node after another for a parameter that needs it, though the run is killed", async () => {
    const before = await processes();
    await trial.want({ configuration: { HTTPServerPortOffset: 3011 }, memberConfiguration: "{}" });
    await trial.during("a restart, killed", async () => {
      await trial.cutAt(["restart"], kill, 6000);
      await trial.up();
    });
    deepEqual([await valuesOf("MaxClientSessions"), await valuesOf("HTTPServerPortOffset")], [["50"], ["3011"]]);
    notDeepEqual(await processes(), before);
    await trial.isWell(3, 1);
  });

  it("has its authority rotated under a client that verifies", async () => {
    const former = await trial.access();
    for (const authorities of [["1", "2"], ["2", "1"], ["2"]]) {
      await trial.want({ authorities });
      await trial.during(`authorities ${authorities.join(", ")}`, () => trial.up());
      await trial.changeOver();
    }
    await rejects(rowsOf(former, "SELECT 1"), /certificate/);
  });

  it("gets another flavor and another image", async () => {
    await createImage(image);
    await trial.want({ flavor: "m1.medium", image });
    await trial.during("another flavor and image", () => trial.up());
    await trial.isWell(3, 1);
  });

  it("refuses a release that leaves one out, and a package of another release, and runs on", async () => {
    const before = await processes();
    await trial.wantRelease("25.2.0-0");
    match(await trial.refused(["preview"]), /to a release of 25\.1 first/);
    await trial.wantRelease("25.1.0-0", "25.2.0-0");
    match(await trial.refused(["up", "--yes", "--skip-preview"]), /it is vertica 25\.2\.0-0/);
    deepEqual(await processes(), before);
  });

  it("gets the next release in an outage that the preview announces, though the run is killed", async () => {
    await trial.wantRelease("25.1.0-0");
    match((await trial.previewed()).join("; "), /an outage: the database is down until all have 25\.1\.0-0/);
    const upgrade = async () => {
      await trial.cutAndUp("install", kill, 3000);
      await trial.untilItWrites();
    };
    await trial.during("24.4 to 25.1, killed", upgrade, { within: 900 });
    match((await trial.column("SELECT version()"))[0]!, /v25\.1\.0-0/);
  });

  it("stops, and starts again", async () => {
    const pause = async () => {
      await trial.want({ state: "stopped" });
      await trial.up();
      for (const name of trial.cluster.names)
        equal(await trial.cluster.guest(name).look("pgrep -x vertica || true"), "");
      await trial.want({ state: "running" });
      await trial.up();
      await trial.untilItWrites();
    };
    await trial.during("stop and start", pause, { within: 600 });
    await trial.isWell(3, 1);
  });

  it("lost no acknowledged row in all that", () => trial.nothingLost());
});
