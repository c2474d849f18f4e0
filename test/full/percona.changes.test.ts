import { deepEqual, equal, match } from "node:assert/strict";
import { PerconaTrial } from "../lives/galera/percona";
import { createImage } from "../lives/image";

const three = ["orders-1", "orders-2", "orders-3"];
const image = "debian-12-again";

describe("a cluster of Percona XtraDB Cluster's stand-in that is changed, on real guests", function () {
  const trial = new PerconaTrial(this, "8.0");

  it("is created, and written to", async () => {
    await trial.up();
    await trial.whole(three);
    await trial.write();
  });

  it("refuses another vendor, and an option that its server does not know", async () => {
    await trial.want({ vendor: "mariadb" });
    match(await trial.refused(["preview"]), /changing vendor of a cluster that runs cannot be done/);
    await trial.want({ vendor: "percona", configuration: { aria_group_commit: "none" } });
    match(await trial.refused(["up", "--yes", "--skip-preview"]), /would not start.*unknown variable 'aria_group/);
  });

  it("changes a setting live, and one that needs a restart", async () => {
    const before = await trial.starts();
    await trial.want({ configuration: { max_connections: "333" } });
    await trial.during("a live setting", () => trial.up());
    deepEqual(await trial.starts(), before);
    for (const name of three) equal(await trial.settings(name, "max_connections"), "333");
    await trial.want({ configuration: { max_connections: "333", back_log: "99" } });
    await trial.during("a setting with restarts", () => trial.up());
    for (const name of three) equal(await trial.settings(name, "max_connections", "back_log"), "333\t99");
    await trial.nothingToDo();
  });

  it("gets another password, beside which the former works until it is taken out", async () => {
    const { rootPassword: former } = await trial.outputs<{ rootPassword: string }>();
    await trial.want({ rootPassword: "another-pass-w0rd", formerPasswords: [former] });
    await trial.during("another password", () => trial.up());
    for (const password of [former, "another-pass-w0rd"]) equal(await trial.letsIn("orders-2", password), true);
    trial.changeOver("another-pass-w0rd");
    await trial.want({ formerPasswords: [] });
    await trial.during("the former ends", () => trial.up());
    equal(await trial.letsIn("orders-3", former), false);
    await trial.nothingToDo();
  });

  it("has its authority rotated under a client that verifies", async () => {
    const former = await trial.trust();
    for (const authorities of [["1", "2"], ["2", "1"], ["2"]]) {
      await trial.want({ authorities });
      await trial.during(`authorities ${authorities.join(", ")}`, () => trial.up());
      await trial.trust();
    }
    const end = `-starttls mysql -connect ${trial.cluster.address("orders-2")}:3306`;
    match(await trial.handshake("orders-1", end, await trial.trust()), /^Verification: OK$/m);
    match(await trial.handshake("orders-1", end, former), /^Verification error/m);
  });

  it("gets another flavor", async () => {
    await trial.want({ flavor: "m1.medium" });
    match((await trial.previewed()).join("; "), /^resize orders-1 \(m1.medium\); resize orders-3/);
    await trial.during("another flavor", () => trial.up());
    await trial.whole(three);
  });

  it("gets 8.4 with another image, though the run is killed, and nobody needs all data anew", async () => {
    const before = await trial.tablespaces();
    await createImage(image);
    await trial.wantVersion("8.4");
    await trial.want({ image });
    await trial.during("8.0 to 8.4, killed", () => trial.cutAndUp("join", "kill -9 of the CLI", 2000));
    await trial.whole(three);
    for (const name of three) match(await trial.settings(name, "version"), /^8\.4\./);
    deepEqual(await trial.gotAllAnew(before), []);
    await trial.nothingToDo();
  });

  it("lost no acknowledged row in all that", () => trial.nothingLost());
});
