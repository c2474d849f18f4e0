import { deepEqual, doesNotMatch, equal, match, ok, rejects } from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { get } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import execa from "execa";
import { createConnection } from "mysql2/promise";
import type { Stack } from "../../demo/stack";
import { exec, powerCut, powerOn } from "../../devcloud";
import { until } from "../devcloud/cloud";
import { password, s3Stores } from "../harness/backups";
import { Client } from "../harness/galera/client";
import { Writer } from "../harness/writer";
import { absent } from "../steps/cluster";
import { useExample } from "../harness/example";
import { inOrder } from "../support/inOrder";

const root = join(__dirname, "../..");

describe("examples/production, with the real engine and OpenStack", function () {
  this.timeout("20m");
  inOrder(this);
  let example: Stack, writer: Writer | undefined;
  let outputs: {
    endpoint: string;
    caCertificate: string;
    scrapeConfig: string;
    users: Record<string, { password: string; connectionStrings: { mysql2: string } }>;
  };

  async function pulumi(...words: string[]): Promise<string> {
    const { all } = await example.pulumi(words, { all: true });
    if (process.env.VERBOSE) console.error(all);
    return all!;
  }
  const cli = async (...words: string[]) =>
    (
      await execa("node", [join(root, "dist/cli/main.js"), ...words], {
        cwd: example.program,
        env: example.env,
        extendEnv: false,
      })
    ).stdout;
  const openstack = async (...words: string[]) =>
    (await exec(["openstack", "--os-cloud", "devcloud-admin", ...words])).stdout;
  async function runAs(user: string, statement: string) {
    const connection = await createConnection({
      uri: outputs.users[user]!.connectionStrings.mysql2,
      ssl: { ca: outputs.caCertificate },
    });
    return (await connection.query(statement).finally(() => connection.destroy()))[0] as { id: number; name: string }[];
  }
  function editProgram(from: string | RegExp, to: string): void {
    const file = join(example.program, "index.ts");
    writeFileSync(file, readFileSync(file, "utf8").replace(from, to));
  }

  after(() => writer?.end());
  useExample("production", "test", async (stack) => {
    example = stack;
    const plain = [
      "volumeSize=2",
      "keepVolumes=false",
      "deletionProtection=false",
      "allowedCidrs[0]=198.18.0.0/15",
      "prometheusCidrs[0]=198.18.0.0/15",
    ];
    await pulumi("config", "set-all", "--path", ...plain.flatMap((setting) => ["--plaintext", setting]));
    const secrets = { backupStore: JSON.stringify((await s3Stores())[0]), backupPassword: password };
    for (const [key, input] of Object.entries(secrets))
      await example.pulumi(["config", "set", "--secret", key], { input, stdin: "pipe" });
  });

  it("refuses the endpoint on a network of another project, before it creates anything", async () => {
    await openstack("network", "create", "--share", "shared");
    await openstack("subnet", "create", "--network", "shared", "--subnet-range", "198.18.200.0/24", "shared");
    await rejects(
      pulumi("up", "--yes", "--skip-preview", "--config", "network=shared"),
      /endpoint: cannot be used on this network/,
    );
    doesNotMatch(await openstack("port", "list"), /orders/);
    await pulumi("config", "rm", "network");
  });

  it("creates the cluster, and keeps its secrets out of the output and the plain state", async () => {
    editProgram("shop: {} }", "shop: {}, written: {} }");
    editProgram('shop: "owner"', 'shop: "owner", written: "owner"');
    const began = Date.now();
    const log = await pulumi("up", "--yes", "--diff");
    console.log(`        created in ${Math.round((Date.now() - began) / 1000)} s`);
    outputs = JSON.parse((await example.pulumi(["stack", "output", "--json", "--show-secrets"])).stdout);
    const plain = log + (await example.pulumi(["stack", "export"])).stdout;
    for (const secret of [...Object.values(outputs.users).map((user) => user.password), "PRIVATE KEY"])
      ok(!plain.includes(secret));
    await pulumi("preview", "--refresh", "--expect-no-changes");
    match(await cli("status"), /all healthy/);
  });

  it("lets its users in through the endpoint, and Prometheus through the security group", async () => {
    await runAs("migrations", "CREATE TABLE item (id INT PRIMARY KEY)");
    await runAs("web", "INSERT INTO item VALUES (1)");
    deepEqual(await runAs("reports", "SELECT id FROM item"), [{ id: 1 }]);
    await cli("backup", "orders");
    await cli("ssh", "orders-1", "--", "sudo systemctl start datastores-measure-slow");
    const [{ tls_config: keys, static_configs: members }] = JSON.parse(outputs.scrapeConfig).scrape_configs;
    const pages = (members[0].targets as string[]).map(
      (target) =>
        new Promise<string>((resolve, reject) =>
          get(`https://${target}/metrics`, keys, (response) => resolve(text(response))).on("error", reject),
        ),
    );
    const metrics = (await Promise.all(pages)).join("\n");
    for (const line of ["mysql_up 1", "datastores_backup_overdue 0", "datastores_backup_last_timestamp_seconds 1"])
      ok(metrics.includes(`\n${line}`), line);
  });

  it("upgrades the system and survives a power cut, with a client that knows only the endpoint", async () => {
    const login = { user: "migrations", password: outputs.users.migrations!.password };
    writer = new Writer(
      await Client.start({ endpoints: [outputs.endpoint], caCertificate: outputs.caCertificate, ...login }),
    );
    writer.patience = 3000;
    match(await pulumi("up", "--yes", "--config", "patchLevel=1"), /upgrade-system orders-\d \(with a reboot\): done/);
    const upgrade = writer.fared();
    const [{ name }] = (await runAs("web", "SELECT @@wsrep_node_name AS name")) as [{ id: number; name: string }];
    await powerCut([name]);
    const cutAt = Date.now();
    await until("a write", async () => writer!.firstAfter(cutAt));
    const cut = writer.fared();
    console.log(
      `        longest pause: ${upgrade.longestGap} ms in the upgrade, ${cut.longestGap} ms after the power cut`,
    );
    await writer.end();
    deepEqual(
      absent(
        writer.soFar(),
        (await runAs("migrations", "SELECT id FROM written.rows_")).map(({ id }) => id),
      ),
      [],
    );
    ok(upgrade.longestGap <= 2000 && cut.longestGap <= 10_000);
    await powerOn([name]);
    await until("a healthy cluster", () => cli("status"), 180);
  });

  it("removes the endpoint, adds it again with a given address, and is destroyed", async () => {
    editProgram(/ {2}endpoint: .*/, "  // no endpoint");
    match(await pulumi("up", "--yes", "--skip-preview"), /remove-endpoint orders-1 orders-2 orders-3: done/);
    const address = outputs.endpoint.replace(/\d+:3306$/, "250");
    editProgram("// no endpoint", `endpoint: { address: "${address}" },`);
    doesNotMatch(await pulumi("up", "--yes"), /restart|replace/);
    outputs = JSON.parse((await example.pulumi(["stack", "output", "--json", "--show-secrets"])).stdout);
    equal(outputs.endpoint, `${address}:3306`);
    await runAs("web", "INSERT INTO item VALUES (2)");
    await pulumi("destroy", "--yes", "--skip-preview");
    doesNotMatch(await openstack("port", "list"), /orders/);
  });
});
