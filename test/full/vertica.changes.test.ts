import { deepEqual, equal, match, notDeepEqual, rejects } from "node:assert/strict";
import { rowsOf } from "../harness/vertica/client";
import { VerticaFixture } from "../harness/vertica/fixture";
import { createImage } from "../harness/image";

const kill = "kill -9 of the CLI";
const image = "debian-12-again";

describe("a cluster of Vertica's stand-in that is changed, on real guests", function () {
  const fixture = new VerticaFixture(this);
  const valuesOf = (name: string) =>
    fixture.column(
      `SELECT current_value FROM configuration_parameters WHERE parameter_name = '${name}' ORDER BY node_name`,
    );
  const processes = () =>
    Promise.all(fixture.cluster.names.map((name) => fixture.cluster.guest(name).probe("pgrep -x vertica")));

  it("is created, and written to", async () => {
    await fixture.up();
    await fixture.again();
    await fixture.write();
  });

  it("takes parameters for the database and for a node, and another password, without a restart", async () => {
    const [former, before] = [await fixture.access(), await processes()];
    const memberConfiguration = JSON.stringify({ "warehouse-2": { MaxClientSessions: 70 } });
    await fixture.setConfig({
      configuration: { MaxClientSessions: 60 },
      memberConfiguration,
      password: "it's \\ :another",
    });
    await fixture.during("parameters, password", async () => {
      await fixture.up();
      await fixture.changeOver();
    });
    deepEqual(await valuesOf("MaxClientSessions"), ["60", "70", "60"]);
    deepEqual(await processes(), before);
    await rejects(rowsOf(former, "SELECT 1"), /Invalid username or password/);
  });

  it("clears those, and restarts one node after another for a parameter that needs it, though the run is killed", async () => {
    const before = await processes();
    await fixture.setConfig({ configuration: { HTTPServerPortOffset: 3011 }, memberConfiguration: "{}" });
    await fixture.during("a restart, killed", async () => {
      await fixture.cutAt(["restart"], kill, 6000);
      await fixture.up();
    });
    deepEqual([await valuesOf("MaxClientSessions"), await valuesOf("HTTPServerPortOffset")], [["50"], ["3011"]]);
    notDeepEqual(await processes(), before);
    await fixture.isWell(3, 1);
  });

  it("has its authority rotated under a client that verifies", async () => {
    const former = await fixture.access();
    for (const authorities of [["1", "2"], ["2", "1"], ["2"]]) {
      await fixture.setConfig({ authorities });
      await fixture.during(`authorities ${authorities.join(", ")}`, () => fixture.up());
      await fixture.changeOver();
    }
    await rejects(rowsOf(former, "SELECT 1"), /certificate/);
  });

  it("gets another flavor and another image", async () => {
    await createImage(image);
    await fixture.setConfig({ flavor: "m1.medium", image });
    await fixture.during("another flavor and image", () => fixture.up());
    await fixture.isWell(3, 1);
  });

  it("refuses to skip a release, or to install a package of another release, and keeps running", async () => {
    const before = await processes();
    await fixture.wantRelease("25.2.0-0");
    match(await fixture.refused(["preview"]), /to a release of 25\.1 first/);
    await fixture.wantRelease("25.1.0-0", "25.2.0-0");
    match(await fixture.refused(["up", "--yes", "--skip-preview"]), /the file contains vertica 25\.2\.0-0/);
    deepEqual(await processes(), before);
  });

  it("gets the next release in an outage that the preview announces, though the run is killed", async () => {
    await fixture.wantRelease("25.1.0-0");
    match((await fixture.previewed()).join("; "), /outage: the database is down until all nodes have 25\.1\.0-0/);
    const upgrade = async () => {
      await fixture.cutAndUp("install", kill, 3000);
      await fixture.untilItWrites();
    };
    await fixture.during("24.4 to 25.1, killed", upgrade, { within: 900 });
    match((await fixture.column("SELECT version()"))[0]!, /v25\.1\.0-0/);
  });

  it("stops, and starts again", async () => {
    const pause = async () => {
      await fixture.setConfig({ state: "stopped" });
      await fixture.up();
      for (const name of fixture.cluster.names)
        equal(await fixture.cluster.guest(name).probe("pgrep -x vertica || true"), "");
      await fixture.setConfig({ state: "running" });
      await fixture.up();
      await fixture.untilItWrites();
    };
    await fixture.during("stop and start", pause, { within: 600 });
    await fixture.isWell(3, 1);
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());
});
