import { equal, match } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { folder } from "../../devcloud";
import { Client, rowsOf } from "../harness/vertica/client";
import { serveVertica } from "../harness/vertica/fixture";
import { absent, Cluster, numbered } from "../steps/cluster";

describe("faults of Vertica on its stand-in", function () {
  const cluster = new Cluster(this, {
    datastore: "vertica",
    port: 5433,
    options: async () => ({ version: "24.4.0-0", deb: await serveVertica("24.4.0-0"), kSafety: 0 }),
  });
  const members = numbered(3);
  const authorities = join(folder, "authorities.pem");
  const access = () => ({ ...cluster.access, authorities });

  it("is created with three members, whose ports are open afterwards", async () => {
    await cluster.up(members);
    for (const name of members) equal(await cluster.runOn(name, "ip rule | grep -c sport || true"), "0");
    writeFileSync(authorities, cluster.access.caCertificate);
    await rowsOf(access(), "CREATE TABLE written (id int) SEGMENTED BY HASH(id) ALL NODES");
    await cluster.write(new Client(access()), async (ids) =>
      absent(
        ids,
        (await rowsOf(access(), "SELECT id FROM written")).map(({ id }) => Number(id)),
      ),
    );
  });

  it("raises its K-safety although it has a password", async () =>
    match(await cluster.up(members, { kSafety: 1 }), /protect/));

  it("restores a member whose data were set aside", async () => {
    await cluster.runOn("db-3", "systemctl stop verticad; pkill -KILL -x vertica || true");
    await cluster.setAside("db-3");
    match(await cluster.up(members), /join db-3/);
  });
});
