import { deepEqual, equal, match } from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import execa from "execa";
import { CassandraFixture } from "../harness/cassandra/fixture";
import { codeOf } from "./clientsPage";

const root = dirname(dirname(__dirname));

const three = ["events-1", "events-2", "events-3"];
const four = [...three, "events-4"];

describe("a Cassandra cluster on real guests", function () {
  const fixture = new CassandraFixture(this);

  it("is created with a rack in each zone, and rejects Cassandra's default login", async () => {
    await fixture.up();
    await fixture.whole(three);
    await fixture.nothingToDo();
    const { zones } = await fixture.outputs<{ zones: Record<string, string> }>();
    deepEqual(zones, { "events-1": "az1", "events-2": "az2", "events-3": "az3" });
    match(
      await fixture.cluster.guest("events-2").probe("cat /etc/datastores/cassandra/rack.properties"),
      /^rack=az2$/m,
    );
    equal(await fixture.letsIn("events-1", "cassandra", "cassandra"), false);
  });

  it("accepts continuous writes from a client over TLS", () => fixture.write());

  it("runs statements from the `client` command's arguments and from standard input", async () => {
    match((await fixture.cli("client", "events-2", "SELECT cluster_name FROM system.local")).stdout, /events/);
    const file = fixture.cli("client", "events-2");
    file.stdin!.end(
      "SELECT count(*) FROM written.rows_;\nSELECT nothing FROM nowhere;\nSELECT key FROM system.local;\n",
    );
    const { all, exitCode } = await file;
    match(all!, /count.*\(1 rows\).*local.*events-2: .*stdin>:3:InvalidRequest/s);
    equal(exitCode, 2);
  });

  it("works with the example program in the docs, which verifies the server", async () => {
    const folder = mkdtempSync(join(root, ".devcloud.client-"));
    try {
      const made = fixture.cli("client", "events-1");
      made.stdin!.end(codeOf("Cassandra", "sql"));
      equal((await made).exitCode, 0);
      writeFileSync(join(folder, "outputs.json"), JSON.stringify(await fixture.outputs()));
      const program = `${codeOf("Cassandra", "js")}
console.log((await client.execute("SELECT name FROM things WHERE id = 1")).first().name);
await client.shutdown();`;
      writeFileSync(join(folder, "program.mjs"), program);
      equal((await execa("node", ["program.mjs"], { cwd: folder })).stdout, "a lamp");
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  it("grows by one member, as the preview says", async () => {
    await fixture.setConfig({ members: 4 });
    match(
      (await fixture.previewed()).join("; "),
      /join events-4; .*tidy events-1; tidy events-2; tidy events-3; verify/,
    );
    await fixture.during("grow 3 to 4", () => fixture.up());
    await fixture.whole(four);
    await fixture.nothingToDo();
  });

  it("shrinks again, as the preview says", async () => {
    await fixture.setConfig({ members: 3 });
    match((await fixture.previewed()).join("; "), /leave events-4; verify/);
    await fixture.during("shrink 4 to 3", () => fixture.up());
    deepEqual(await fixture.servers(), three);
    await fixture.whole(three);
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());

  it("leaves nothing in the cloud when it is destroyed", async () => deepEqual(await fixture.destroy(), []));
});
