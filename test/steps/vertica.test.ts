import { match } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { addGuestFiles, folder } from "../../devcloud";
import { Client, rowsOf } from "../harness/vertica/client";
import { serveVertica } from "../harness/vertica/fixture";
import { absent, Cluster, numbered } from "./cluster";

describe("Vertica's steps on its stand-in", function () {
  const cluster = new Cluster(this, {
    datastore: "vertica",
    port: 5433,
    options: async () => ({ version: "24.4.0-0", deb: await serveVertica("24.4.0-0"), kSafety: 0 }),
  });
  const authorities = join(folder, "authorities.pem");
  const access = () => ({ ...cluster.access, authorities });
  let client: Client;

  it("creates a cluster, to which no client can connect before it has a password", async () => {
    match(await cluster.createBehindClosedPort(), /bootstrap db-1; .*secure db-1/);
    writeFileSync(authorities, cluster.access.caCertificate);
    await rowsOf(access(), "CREATE TABLE written (id int) SEGMENTED BY HASH(id) ALL NODES");
    client = new Client(access());
    await cluster.write(client, async (ids) => {
      const stored = (await rowsOf(access(), "SELECT id FROM written")).map(({ id }) => Number(id));
      return absent(ids, stored);
    });
  });

  it("has the vendor's locale", async () => match(await cluster.runOn("db-1", "locale -a"), /en_US\.utf8/));

  it("adds a member, and only warns if Vertica's service does not start on it", async () => {
    addGuestFiles({ "/etc/systemd/system/verticad.service.d/test.conf": "[Service]\nExecStartPre=/bin/false\n" });
    match(await cluster.up(numbered(2)), /join db-2; .*rebalance /);
    match(cluster.log, /warning: verticad\.service did not start.*its journal ends with/);
    await cluster.runOn("db-2", "rm /etc/systemd/system/verticad.service.d/test.conf; systemctl daemon-reload");
    client.access = access();
  });

  it("removes the first member, whose rows have no second copy", async () =>
    match(await cluster.up(["db-2"]), /drain .*leave db-1/));
});
