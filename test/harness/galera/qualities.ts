import { deepEqual, equal, match, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
import execa from "execa";
import { exec, powerCut, powerOn } from "../../../devcloud";
import { optionNeedsRestart } from "../../../provider/datastores/galera/settings/dynamic";
import { until } from "../fixture";
import type { GaleraFixture } from "./fixture";

const quiet = () => undefined;

/** Defines tests of a new three-member cluster: its properties, and how it handles server failures without a run. */
export function qualities(fixture: GaleraFixture): void {
  it("has the CA from the state on all members, even if a killed run had created a different one", async () => {
    const { caCertificate } = await fixture.outputs<{ caCertificate: string }>();
    for (const name of fixture.cluster.names) {
      equal((await fixture.cluster.guest(name).probe("cat /etc/mysql/datastore/ca.pem")).trim(), caCertificate.trim());
      // Checks the certificate that the running server presents, not the file on disk.
      match(
        await fixture.cluster
          .guest(name)
          .probe(
            "cd /etc/mysql/datastore; openssl s_client -starttls mysql -connect 127.0.0.1:3306 -CAfile ca.pem </dev/null 2>&1; true",
          ),
        /Verify return code: 0 \(ok\)/,
      );
      match(
        await fixture.cluster
          .guest(name)
          .probe(
            "cd /etc/mysql/datastore; openssl s_client -connect $(hostname):4567 -cert server.pem -key server.key -CAfile ca.pem </dev/null 2>&1; true",
          ),
        /Verify return code: 0 \(ok\)/,
      );
    }
  });

  it("is one Primary component whose members are all Synced", async () => {
    deepEqual(fixture.cluster.names, ["orders-1", "orders-2", "orders-3"]);
    const uuids = new Set<string>();
    for (const name of fixture.cluster.names) {
      const status = await fixture.wsrep(name);
      deepEqual(
        [status.wsrep_cluster_size, status.wsrep_cluster_status, status.wsrep_local_state_comment],
        ["3", "Primary", "Synced"],
      );
      uuids.add(status.wsrep_cluster_state_uuid!);
    }
    equal(uuids.size, 1);
  });

  it("replicates every row to every member", async () => {
    await fixture.cluster.sql(
      "orders-1",
      "CREATE DATABASE shop; CREATE TABLE shop.rows (id INT AUTO_INCREMENT PRIMARY KEY, by_member TEXT)",
    );
    for (const name of fixture.cluster.names)
      await fixture.cluster.sql(name, `INSERT INTO shop.rows (by_member) VALUES ('${name}')`);
    for (const name of fixture.cluster.names)
      equal(
        await fixture.cluster.sql(
          name,
          "SET wsrep_sync_wait=1; SELECT GROUP_CONCAT(by_member ORDER BY by_member) FROM shop.rows",
        ),
        "orders-1,orders-2,orders-3",
      );
  });

  it("runs the administrator's statements through the `client` command, and reports syntax errors", async () => {
    match(
      (await fixture.cli("client", "orders-2", "SELECT @@hostname AS name")).stdout,
      /^\+-+\+\n\| name +\|\n\+-+\+\n\| orders-2 +\|\n\+-+\+$/,
    );
    const { exitCode, all } = await fixture.cli("client", "orders-2", "SELECT");
    equal(exitCode, 2);
    match(all!, /ERROR 1064 \(42000\) at line 1/);
  });

  it("uses TLS between members and to clients, from the first start", async () => {
    match(await fixture.cluster.sql("orders-1", "SHOW VARIABLES LIKE 'wsrep_provider_options'"), /socket\.ssl = YES/);
    const transfers = await fixture.cluster
      .guest("orders-3")
      .probe("journalctl -q -o cat -u mariadb | grep -c \"MODE='VERIFY_CA', encrypt='3'\"");
    ok(Number(transfers) > 0);
    const { rootPassword } = await fixture.outputs<{ rootPassword: string }>();
    const login = (options: string) =>
      fixture.cluster
        .guest("orders-1")
        .probe(
          `mariadb --defaults-file=/dev/stdin ${options} -N -B -h orders-3 -e "SHOW STATUS LIKE 'Ssl_cipher'" 2>&1 || true`,
          `[client]\nuser=root\npassword="${rootPassword}"\n`,
        );
    match(await login("--ssl-ca=/etc/mysql/datastore/ca.pem --ssl-verify-server-cert"), /Ssl_cipher\tTLS_/);
    match(await login("--skip-ssl"), /Access denied/);
  });

  it("accepts connections only from the allowed addresses", async () => {
    const script = (port: number) =>
      ["timeout", "3", "bash", "-c", `exec 3<>/dev/tcp/$0/${port}`, fixture.cluster.address("orders-1")] as const;
    const fromHost = async (port: number) =>
      (await execa(script(port)[0], script(port).slice(1), { reject: false })).exitCode;
    const fromGateway = async (port: number) => (await exec([...script(port)], { reject: false })).exitCode;
    deepEqual([await fromHost(22), await fromHost(3306), await fromHost(4567)], [0, 0, 124]);
    deepEqual([await fromGateway(22), await fromGateway(3306), await fromGateway(4567)], [0, 124, 124]);
  });

  it("has the requested version, options, zones and flavors, on separate hosts", async () => {
    for (const name of fixture.cluster.names)
      match(await fixture.cluster.sql(name, "SELECT VERSION(), @@max_connections"), /^10\.11\..*\t321$/);
    const { stdout } = await exec([
      "openstack",
      "--os-cloud",
      "devcloud-admin",
      "server",
      "list",
      "--all-projects",
      "--long",
      "-f",
      "json",
    ]);
    const servers = (JSON.parse(stdout) as Record<string, string>[])
      .filter((server) => fixture.cluster.names.includes(server.Name!))
      .sort((a, b) => a.Name!.localeCompare(b.Name!));
    deepEqual(
      servers.map((server) => server["Availability Zone"]),
      ["az1", "az3", "az2"],
    );
    equal(new Set(servers.map((server) => server.Host)).size, 3);
    const ram = await Promise.all(
      servers.map(
        async ({ ID }) =>
          (
            await exec([
              "openstack",
              "--os-cloud",
              "devcloud-admin",
              "server",
              "show",
              ID!,
              "-f",
              "value",
              "-c",
              "flavor",
            ])
          ).stdout.split(" ")[0],
      ),
    );
    deepEqual(ram, ["m1.small", "m1.medium", "m1.small"]);
  });

  it("treats none of MariaDB's read-only variables as dynamic", async () => {
    const rows = await fixture.cluster.sql(
      "orders-1",
      "SELECT LOWER(VARIABLE_NAME) FROM information_schema.SYSTEM_VARIABLES WHERE READ_ONLY = 'YES'",
    );
    const fixed = rows.split("\n");
    ok(fixed.length > 100);
    deepEqual(
      fixed.filter((name) => !optionNeedsRestart(name)),
      [],
    );
  });

  it("has nothing to do at a second `up`, nor after a refresh", async () => {
    await fixture.nothingToDo();
    await fixture.stack.pulumi(["up", "--yes", "--skip-preview", "--expect-no-changes"]);
    await fixture.refresh();
    await fixture.nothingToDo();
  });

  it("keeps no password or key in plain text in the state, on a guest's command lines or in its journal", async () => {
    const { stdout: state } = await fixture.stack.pulumi(["stack", "export"]);
    const { rootPassword } = await fixture.outputs<{ rootPassword: string }>();
    const key = readFileSync(fixture.stack.keyFile, "utf8").split("\n")[2]!;
    for (const secret of [rootPassword, key]) ok(!state.includes(secret));
    ok(!/BEGIN (EC |OPENSSH )?PRIVATE KEY/.test(state));
    const found = async (name: string, what: string) =>
      Number(
        await fixture.cluster
          .guest(name)
          .probe(
            "exec 3<&0; { journalctl -q -o cat; cat /proc/*/cmdline /proc/*/environ 2>/dev/null; } | grep -acF -f /dev/fd/3 || true",
            what,
          ),
      );
    for (const name of fixture.cluster.names) {
      for (const secret of [rootPassword, key, "PRIVATE KEY-----"]) equal(await found(name, secret), 0);
      ok((await found(name, "mariadbd")) > 0, "the search finds what is there");
      deepEqual(
        (
          await fixture.cluster
            .guest(name)
            .probe("stat -c '%a %U' /etc/mysql/datastore/server.key /etc/mysql/mariadb.conf.d/99-datastore.cnf")
        )
          .trim()
          .split("\n"),
        ["600 mysql", "640 root"],
      );
    }
  });

  it("refuses at preview a member count that tolerates no failure, and explains the risk", async () => {
    await fixture.setConfig({ members: 2 });
    const refusal = await fixture.refused(["preview"]);
    await fixture.setConfig({ members: 3 });
    match(
      refusal,
      /members must be odd and at least 3; it is 2, so if one member fails, the other loses quorum and stops too/,
    );
  });

  it("comes back by itself when a member reboots", async () => {
    await fixture.cluster.guest("orders-2").probe("systemctl reboot --no-block").catch(quiet);
    await until("orders-2 to leave", async () => (await fixture.wsrep("orders-1")).wsrep_cluster_size === "2");
    await until("orders-2 to be back", async () => (await fixture.wsrep("orders-1")).wsrep_cluster_size === "3");
    await fixture.again();
    await until(
      "orders-2 to be Synced",
      async () => (await fixture.wsrep("orders-2")).wsrep_local_state_comment === "Synced",
    );
  });

  it("does not start a member whose data volume was emptied; its journal says why, and the preview after a refresh refuses", async () => {
    const guest = fixture.cluster.guest("orders-3");
    await guest.probe(
      "systemctl stop mariadb; mv /var/lib/datastore/mysql /var/lib/datastore/aside; systemctl start mariadb",
    );
    match(
      await guest.probe("journalctl -q -o cat -u mariadb -n 20"),
      /not started: the data volume once held data and is empty now/,
    );
    await fixture.refresh();
    match(
      await fixture.refused(["preview"]),
      /refused: cannot bootstrap or join a cluster with a member whose data has disappeared.*orders-3 is down without data \(data lost\)/,
    );
    await guest.probe("mv /var/lib/datastore/aside /var/lib/datastore/mysql; systemctl start mariadb");
    await until("orders-3 to be back", async () => (await fixture.wsrep("orders-1")).wsrep_cluster_size === "3");
    await fixture.refresh();
    await fixture.nothingToDo();
  });

  it("loses no acknowledged row when the member that takes the writes loses power, and that member rejoins by itself", async () => {
    const written = fixture.written;
    const other = ["orders-1", "orders-2"].find((name) => name !== written)!;
    await fixture.during(
      "power cut of the written member",
      async () => {
        await powerCut([written]);
        await until(`${written} to be out`, async () => (await fixture.wsrep(other)).wsrep_cluster_size === "2");
        await powerOn([written]);
        await until(`${written} to be back`, async () => (await fixture.wsrep(other)).wsrep_cluster_size === "3");
      },
      { patience: 3 },
    );
    await fixture.whole(["orders-1", "orders-2", "orders-3"]);
  });

  it("loses no acknowledged row when all lose power at once, and forms again by itself", async () => {
    await fixture.during(
      "power cut of all",
      async () => {
        await powerCut(["orders-1", "orders-2", "orders-3"]);
        await powerOn(["orders-1", "orders-2", "orders-3"]);
        await fixture.again();
        await fixture.refresh();
        deepEqual(await fixture.previewed(), []);
      },
      { patience: 3 },
    );
    await fixture.whole(["orders-1", "orders-2", "orders-3"]);
    await fixture.nothingToDo();
  });

  it("cannot be destroyed while it is protected, and turns protection off without connecting to a guest", async () => {
    match(
      await fixture.refused(["destroy", "--yes", "--skip-preview"]),
      /Set deletionProtection to false, run `pulumi up`, then destroy/,
    );
    await fixture.nothingToDo();
    for (const name of fixture.cluster.names) {
      const { wsrep_cluster_size, wsrep_cluster_status } = await fixture.wsrep(name);
      deepEqual([wsrep_cluster_size, wsrep_cluster_status], ["3", "Primary"], name);
    }
    await fixture.setConfig({ deletionProtection: false });
    const { stdout } = await fixture.up();
    ok(!/\[orders.*(step|lease|SSH)/.test(stdout), stdout);
    await fixture.setConfig({ deletionProtection: true });
    await fixture.up();
  });
}
