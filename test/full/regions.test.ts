import { deepEqual, doesNotMatch, equal, match, ok, rejects } from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import execa from "execa";
import { createConnection } from "mysql2/promise";
import type { Stack } from "../../demo/stack";
import { cutOffSecondRegion, exec, upWithSecondRegion } from "../../devcloud";
import { until } from "../devcloud/cloud";
import { useExample } from "../harness/example";
import { Client } from "../harness/galera/client";
import { killWhen } from "../harness/kill";
import { Client as RedisClient } from "../harness/redis/client";
import { Writer } from "../harness/writer";
import { absent } from "../steps/cluster";
import { inOrder } from "../support/inOrder";

describe("members in two regions, with the real engine and OpenStack", function () {
  this.timeout("20m");
  inOrder(this);
  let example: Stack, original: string, writer: Writer | undefined, missing: (ids: number[]) => Promise<number[]>;
  let outputs: { endpoints: string[]; rootPassword: string; password: string; caCertificate: string };

  async function pulumi(...words: string[]): Promise<string> {
    const { all } = await example.pulumi(words, { all: true });
    if (process.env.VERBOSE) console.error(all);
    return all!;
  }
  async function up(...flags: string[]): Promise<string> {
    const log = await pulumi("up", "--yes", ...flags);
    outputs = JSON.parse((await example.pulumi(["stack", "output", "--json", "--show-secrets"])).stdout);
    return log;
  }
  const cli = async (...words: string[]) => {
    const options = { cwd: example.program, env: example.env, extendEnv: false, reject: false };
    return (await execa("node", [join(__dirname, "../../dist/cli/main.js"), ...words], options)).stdout;
  };
  const setSecondRegion = (settings: object) =>
    pulumi("config", "set", "regions", JSON.stringify([{ name: "RegionOne" }, { name: "RegionTwo", ...settings }]));
  const writeProgram = (text: string) => writeFileSync(join(example.program, "index.ts"), text);
  /** Returns the sorted rows of an `openstack … list` command in a region. */
  async function list(region: string, command: string): Promise<string[]> {
    const words = `openstack --os-cloud devcloud --os-region-name ${region} ${command} -f value`.split(" ");
    return (await exec(words)).stdout.split("\n").filter(Boolean).sort();
  }
  async function assertNothingIsLeft(): Promise<void> {
    for (const region of ["RegionOne", "RegionTwo"])
      for (const kind of ["server", "volume", "port", "keypair", "server group", "security group"])
        doesNotMatch((await list(region, `${kind} list -c Name`)).join(), /orders/, `${kind} in ${region}`);
  }
  async function sql(endpoint: string, statement: string) {
    const { rootPassword: password, caCertificate: ca } = outputs;
    const connection = await createConnection({ host: endpoint.split(":")[0], user: "root", password, ssl: { ca } });
    try {
      await connection.query("SET wsrep_sync_wait = 1");
      return (await connection.query({ sql: statement, rowsAsArray: true }))[0] as unknown as unknown[][];
    } finally {
      connection.destroy();
    }
  }
  const missingRows = async (ids: number[]) =>
    absent(ids, (await sql(outputs.endpoints.at(-1)!, "SELECT id FROM written.rows_")).flat() as number[]);

  /** Prints how the client fared during an operation, and checks that no acknowledged write is missing. */
  async function measure(title: string, operation: () => Promise<unknown>): Promise<void> {
    writer!.fared();
    await operation();
    const end = Date.now();
    await until("a write", async () => writer!.firstAfter(end));
    const { rows, longestGap, seconds } = writer!.fared();
    const lost = await missing(writer!.soFar());
    console.log(
      `        | ${title} | ${rows} | ${lost.length} | ${(longestGap / 1000).toFixed(1)} s | ${Math.round(seconds)} s |`,
    );
    deepEqual(lost, []);
  }
  const killAfterFirstJoin = () => killWhen(example, (output) => /join orders-2.*: done/.test(output), 15);
  const cutOff = (seconds: number) => cutOffSecondRegion(true).then(() => sleep(seconds * 1000));
  const untilHealthy = () => until("a healthy cluster", async () => (await cli("status")).includes("all healthy"), 180);

  after(() => writer?.end());
  useExample(
    "regions",
    "test",
    async (stack) => {
      example = stack;
      original = readFileSync(join(stack.program, "index.ts"), "utf8");
      const plain = ["volumeSize=2", "keepVolumes=false", "deletionProtection=false", "allowedCidrs[0]=198.18.0.0/15"];
      await pulumi("config", "set-all", "--path", ...plain.flatMap((setting) => ["--plaintext", setting]));
    },
    upWithSecondRegion,
  );

  it("checks each region's flavors and quota before it creates anything", async () => {
    const setQuota = (instances: number) =>
      exec(
        `openstack --os-cloud devcloud-admin --os-region-name RegionTwo quota set --instances ${instances} devcloud`.split(
          " ",
        ),
      );
    await setQuota(0);
    await setSecondRegion({ flavor: "m1.huge" });
    await rejects(
      up("--skip-preview"),
      /in RegionTwo: cannot find the flavor "m1.huge".*in RegionTwo: .* 1 instances/s,
    );
    deepEqual(await list("RegionOne", "security group list -c Name"), ["default"]);
    await setQuota(50);
  });

  it("refuses regions that are not routed to each other, and reports a link with a smaller MTU", async () => {
    await setSecondRegion({ volumeType: "fast" });
    const route = (await exec("ip -4 route show dev region scope global".split(" "))).stdout.trim();
    await exec(`ip route replace ${route} dev region mtu 1400`.split(" "));
    await exec("iptables -t mangle -I FORWARD -o region -j DROP".split(" "));
    await rejects(up("--skip-preview"), /orders-1 in RegionOne cannot reach port.*route the network of RegionTwo/s);
    await exec("iptables -t mangle -D FORWARD -o region -j DROP".split(" "));
    const log = await up();
    match(log, /packets of 1500 bytes from RegionOne do not reach orders-2 in RegionTwo/);
    match(log, /a round trip between RegionOne and RegionTwo takes \d/);
    match(log, /losing RegionOne would lose quorum: it has 2 of the 3 members/);
    await exec(`ip route replace ${route} dev region`.split(" "));
  });

  it("has created each member in its region, with a segment for each", async () => {
    deepEqual(await list("RegionOne", "server list -c Name"), ["orders-1", "orders-3"]);
    deepEqual(await list("RegionTwo", "volume list --long -c Name -c Type"), ["orders-2 fast"]);
    const segments = outputs.endpoints.map(
      async (endpoint) =>
        /gmcast\.segment = (\d+)/.exec(String(await sql(endpoint, "SELECT @@wsrep_provider_options")))![1],
    );
    const [first, second, third] = await Promise.all(segments);
    ok(first === third && first !== second);
    doesNotMatch(await pulumi("preview", "--refresh", "--expect-no-changes"), /\[orders\] \w/);
    writer = new Writer(await Client.start({ ...outputs, password: outputs.rootPassword }));
    writer.patience = 3000;
    missing = missingRows;
  });

  it("grows, with donors from the same region", async () => {
    await measure("grow from 3 to 5", () => up("--config", "members=5"));
    match(
      await cli("ssh", "orders-4", "--", "sudo journalctl -u mariadb -g 'as donor'"),
      /\(orders-4\) .* \(orders-2\)/,
    );
  });

  it("resizes the members of the remote region", async () => {
    await setSecondRegion({ volumeType: "fast", flavor: "m1.medium" });
    await measure("resize the two members in RegionTwo", () => up());
    deepEqual(await list("RegionTwo", "server list -c Name -c Flavor"), ["orders-2 m1.medium", "orders-4 m1.medium"]);
  });

  it("refuses to move members by reordering the regions", async () => {
    const swapped = JSON.stringify([
      { name: "RegionTwo", volumeType: "fast", flavor: "m1.medium" },
      { name: "RegionOne" },
    ]);
    await rejects(up("--skip-preview", "--config", `regions=${swapped}`), /"orders-1": \{ region: "RegionOne" \}/);
  });

  it("keeps writing while the minority region is cut off, and heals when it is back", async () => {
    await measure("RegionTwo is cut off", () => cutOff(40));
    match(await cli("status"), /no member in RegionTwo can be reached/);
    await measure("RegionTwo is reconnected", () => cutOffSecondRegion(false).then(untilHealthy));
  });

  it("carries on without a lost region, stops its members when they return, and lets them rejoin", async () => {
    const returning = outputs.endpoints[1]!;
    await cutOff(15);
    await setSecondRegion({ volumeType: "fast", flavor: "m1.medium", lost: true });
    await measure("RegionTwo is cut off and marked as lost", () => up());
    equal(outputs.endpoints.length, 3);
    writeProgram(
      original.replace("  members:", '  configuration: { max_connections: 200 },\n  tags: ["changed"],\n  members:'),
    );
    await pulumi("config", "set", "--path", "allowedCidrs[0]", "198.19.0.0/16");
    await up();
    await pulumi("refresh", "--yes", "--skip-preview", "--target", "**datastores:Cluster::orders");
    await pulumi("preview", "--expect-no-changes");
    await cutOffSecondRegion(false);
    const isStopped = () =>
      sql(returning, "SELECT 1").then(
        () => false,
        (error) => error.code === "ECONNREFUSED",
      );
    await until("the fence to stop the database", isStopped, 20);
    await setSecondRegion({ volumeType: "fast", flavor: "m1.medium" });
    await measure("its members rejoin", async () => doesNotMatch(await up(), /trusted on first use/));
    doesNotMatch((await list("RegionTwo", "security group rule list orders")).join(), /198\.18\.0\.0\/15/);
    deepEqual(await sql(returning, "SELECT @@max_connections"), [[200]]);
    deepEqual(absent(writer!.soFar(), (await sql(returning, "SELECT id FROM written.rows_")).flat() as number[]), []);
    await untilHealthy();
  });

  it("is destroyed in both regions", async () => {
    await writer!.end();
    await pulumi("destroy", "--yes", "--skip-preview");
    await assertNothingIsLeft();
  });

  it("puts each Redis shard into both regions, and loses no write without one of them", async () => {
    const redis = original.replaceAll("GaleraCluster", "RedisCluster").replace(/ {2}members: .*/, "");
    writeProgram(redis.replace("rootPassword", "password").replace("m1.small", "m1.tiny"));
    await up("--skip-preview");
    deepEqual(await list("RegionTwo", "server list -c Name"), ["orders-1-2", "orders-2-1", "orders-3-2"]);
    const client = new RedisClient(outputs);
    // Replication is asynchronous, so a write that is under way at the moment of the cut could be lost.
    const earlier = new Writer(client);
    await until("writes", async () => earlier.soFar().length > 200);
    await earlier.stop();
    await cutOff(0);
    writer = new Writer({
      put: (id, wait) => client.put(id + 1e6, wait),
      failed: () => client.failed(),
      end: () => client.end(),
    });
    missing = (ids) => client.missing([...earlier.soFar(), ...ids.map((id) => id + 1e6)]);
    writer.patience = 3000;
    await measure("Redis: RegionTwo is cut off", () => sleep(40_000));
    await setSecondRegion({ lost: true });
    await measure("Redis: RegionTwo is marked as lost", () => up());
    await cutOffSecondRegion(false);
    await sleep(5000);
    await setSecondRegion({});
    await measure("Redis: its members rejoin", () => up());
    await untilHealthy();
    await writer.end();
    await pulumi("destroy", "--yes", "--skip-preview");
    await assertNothingIsLeft();
  });

  it("goes back from a killed run that added `regions`, by listing only the first region", async () => {
    const withOneMember = (text: string) => text.replace("  members:", '  allowUnsafe: ["under-three-members"],\n$&');
    const withoutRegions = withOneMember(original.replace(/ {2}regions: .*/, ""));
    writeProgram(withoutRegions);
    await up("--skip-preview", "--config", "members=1");
    writer = new Writer(await Client.start({ ...outputs, password: outputs.rootPassword }));
    missing = missingRows;
    writeProgram(original);
    await setSecondRegion({});
    await pulumi("config", "set", "members", "3");
    await killAfterFirstJoin();
    writeProgram(withoutRegions);
    await rejects(
      up("--skip-preview", "--config", "members=1"),
      /cannot be removed\. To use one region, list only that region/,
    );
    writeProgram(withOneMember(original));
    await measure("a killed run is reverted", () => up("--config", 'regions=[{ "name": "RegionOne" }]'));
    deepEqual(await list("RegionTwo", "server list -c Name"), []);
    await untilHealthy();
  });

  it("adds the second region, in a run that is killed and repeated", async () => {
    writeProgram(original);
    await setSecondRegion({});
    await pulumi("config", "set", "members", "3");
    await measure("grow from 1 to 3, killed and run again", async () => {
      await killAfterFirstJoin();
      doesNotMatch(await up("--skip-preview"), /\d+ (replaced|deleted)/);
    });
    await untilHealthy();
  });

  it("returns by itself after a reboot of all members", async () => {
    const members = ["orders-1", "orders-2", "orders-3"];
    const onEach = (command: string) => Promise.all(members.map((name) => cli("ssh", name, "--", command)));
    const startsOf = () => onEach("systemctl show -P InvocationID mariadb");
    const before = await startsOf();
    await measure("all members reboot", async () => {
      await onEach("sudo systemd-run --quiet --on-active=5 --timer-property=AccuracySec=10ms systemctl reboot");
      await sleep(20_000);
      await untilHealthy();
    });
    for (const start of await startsOf()) ok(!before.includes(start));
    await writer!.end();
  });

  it("lets the member of a lost region leave in order if it responds, and forgets a region that is gone", async () => {
    await setSecondRegion({ lost: true });
    match(await up("--skip-preview"), /leave orders-2: done/);
    await cutOff(0);
    writeProgram(
      original.replace("  members:", '  without: ["orders-2"],\n  allowUnsafe: ["under-three-members"],\n  members:'),
    );
    await up("--skip-preview", "--config", "members=2", "--config", 'regions=[{ "name": "RegionOne" }]');
    await untilHealthy();
    await pulumi("destroy", "--yes", "--skip-preview");
    await cutOffSecondRegion(false);
    deepEqual(await list("RegionTwo", "volume list -c Name"), ["orders-2"]);
  });
});
