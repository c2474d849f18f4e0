import { match } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { folder } from "../../devcloud";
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

  it("creates a cluster", async () => {
    match(await cluster.up(numbered(1)), /bootstrap db-1; .*secure db-1/);
    writeFileSync(authorities, cluster.access.caCertificate);
    await rowsOf(access(), "CREATE TABLE written (id int) SEGMENTED BY HASH(id) ALL NODES");
    client = new Client(access());
    await cluster.write(client, async (ids) => {
      const stored = (await rowsOf(access(), "SELECT id FROM written")).map(({ id }) => Number(id));
      return absent(ids, stored);
    });
  });

  it("adds a member", async () => {
    match(await cluster.up(numbered(2)), /join db-2; .*rebalance /);
    client.access = access();
  });

  it("removes the first member, whose rows have no second copy", async () =>
    match(await cluster.up(["db-2"]), /drain .*leave db-1/));
});
