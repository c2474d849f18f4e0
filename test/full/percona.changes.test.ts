import { deepEqual, equal, match } from "node:assert/strict";
import { PerconaFixture } from "../harness/galera/percona";
import { createImage } from "../harness/image";

const three = ["orders-1", "orders-2", "orders-3"];
const image = "debian-12-again";

describe("a cluster of Percona XtraDB Cluster's stand-in that is changed, on real guests", function () {
  const fixture = new PerconaFixture(this, "8.0");

  it("is created, and written to", async () => {
    await fixture.up();
    await fixture.whole(three);
    await fixture.write();
  });

  it("refuses another vendor, and an option that its server does not know", async () => {
    await fixture.setConfig({ vendor: "mariadb" });
    match(await fixture.refused(["preview"]), /cannot change vendor on an existing cluster/);
    await fixture.setConfig({ vendor: "percona", configuration: { aria_group_commit: "none" } });
    match(await fixture.refused(["up", "--yes", "--skip-preview"]), /would not start.*unknown variable 'aria_group/);
  });

  it("changes a setting live, and one that needs a restart", async () => {
    const before = await fixture.starts();
    await fixture.setConfig({ configuration: { max_connections: "333" } });
    await fixture.during("a live setting", () => fixture.up());
    deepEqual(await fixture.starts(), before);
    for (const name of three) equal(await fixture.settings(name, "max_connections"), "333");
    await fixture.setConfig({ configuration: { max_connections: "333", back_log: "99" } });
    await fixture.during("a setting with restarts", () => fixture.up());
    for (const name of three) equal(await fixture.settings(name, "max_connections", "back_log"), "333\t99");
    await fixture.nothingToDo();
  });

  it("changes its password, and accepts the previous one until it is removed", async () => {
    const { rootPassword: former } = await fixture.outputs<{ rootPassword: string }>();
    await fixture.setConfig({ rootPassword: "another-pass-w0rd", formerPasswords: [former] });
    await fixture.during("another password", () => fixture.up());
    for (const password of [former, "another-pass-w0rd"]) equal(await fixture.letsIn("orders-2", password), true);
    fixture.changeOver("another-pass-w0rd");
    await fixture.setConfig({ formerPasswords: [] });
    await fixture.during("the former ends", () => fixture.up());
    equal(await fixture.letsIn("orders-3", former), false);
    await fixture.nothingToDo();
  });

  it("has its authority rotated under a client that verifies", async () => {
    const former = await fixture.trust();
    for (const authorities of [["1", "2"], ["2", "1"], ["2"]]) {
      await fixture.setConfig({ authorities });
      await fixture.during(`authorities ${authorities.join(", ")}`, () => fixture.up());
      await fixture.trust();
    }
    const end = `-starttls mysql -connect ${fixture.cluster.address("orders-2")}:3306`;
    match(await fixture.handshake("orders-1", end, await fixture.trust()), /^Verification: OK$/m);
    match(await fixture.handshake("orders-1", end, former), /^Verification error/m);
  });

  it("gets another flavor", async () => {
    await fixture.setConfig({ flavor: "m1.medium" });
    match((await fixture.previewed()).join("; "), /^resize orders-1 \(m1.medium\); resize orders-3/);
    await fixture.during("another flavor", () => fixture.up());
    await fixture.whole(three);
  });

  it("upgrades to 8.4 with a new image and no full state transfer, although the run is killed", async () => {
    const before = await fixture.tablespaces();
    await createImage(image);
    await fixture.wantVersion("8.4");
    await fixture.setConfig({ image });
    await fixture.during("8.0 to 8.4, killed", () => fixture.cutAndUp("join", "kill -9 of the CLI", 2000));
    await fixture.whole(three);
    for (const name of three) match(await fixture.settings(name, "version"), /^8\.4\./);
    deepEqual(await fixture.gotAllAnew(before), []);
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());
});
