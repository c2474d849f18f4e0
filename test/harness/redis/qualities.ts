import { deepEqual, equal, match, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { powerCut, powerOn } from "../../../devcloud";
import { until } from "../fixture";
import { named, type RedisFixture } from "./fixture";

const three = named(3, 1);

/** Defines tests of a new three-shard cluster: its properties, and how it handles server failures without a run. */
export function qualities(fixture: RedisFixture): void {
  it("uses only TLS between members and to clients, and rejects clients without the password", async () => {
    const { password, caCertificate } = await fixture.outputs<{ password: string; caCertificate: string }>();
    for (const name of fixture.cluster.names) {
      const guest = fixture.cluster.guest(name);
      match(
        await guest.probe(
          `openssl s_client -connect $(hostname):6379 -CAfile /etc/datastores/redis/ca.pem -verify_hostname $(hostname) </dev/null 2>&1; true`,
        ),
        /Verify return code: 0 \(ok\)/,
      );
      match(
        await guest.probe(
          "(printf 'PING\\r\\n'; sleep 1) | timeout 3 nc -q1 127.0.0.1 6379 2>&1 | head -c 200 | cat -v || true",
        ),
        /^(?!.*PONG)/,
      );
      match(await guest.probe("redis-cli --tls --cacert /etc/datastores/redis/ca.pem PING 2>&1 || true"), /NOAUTH/);
      equal((await guest.probe("cat /etc/datastores/redis/ca.pem")).trim(), caCertificate.trim());
    }
    ok(password.length >= 16);
  });

  it("denies administrative commands to clients", async () => {
    for (const command of [
      ["FLUSHALL"],
      ["CONFIG", "GET", "dir"],
      ["SHUTDOWN"],
      ["CLUSTER", "RESET"],
      ["CLUSTER", "FAILOVER", "TAKEOVER"],
      ["MONITOR"],
      ["ACL", "LIST"],
      ["DEBUG", "SLEEP", "0"],
      ["MODULE", "LIST"],
      ["REPLICAOF", "NO", "ONE"],
    ])
      match(await fixture.ask("sessions-1-1", ...command, "2>&1 || true"), /NOPERM|not allowed/, command.join(" "));
  });

  it("persists keys in the append-only file, and writes the cluster configuration synchronously", async () => {
    for (const name of three) {
      match(await fixture.ask(name, "INFO", "persistence"), /aof_enabled:1/);
      match(
        await fixture.cluster.guest(name).probe("xfs_io -r -c lsattr /var/lib/datastore/redis/cluster/nodes.conf"),
        /^-*s-*X? /,
      );
    }
  });

  it("keeps no password or key in plain text in the state, on a guest's command lines or in its journal", async () => {
    const { stdout: state } = await fixture.stack.pulumi(["stack", "export"]);
    const { password } = await fixture.outputs<{ password: string }>();
    const key = readFileSync(fixture.stack.keyFile, "utf8").split("\n")[2]!;
    for (const secret of [password, key]) ok(!state.includes(secret));
    const found = async (name: string, what: string) =>
      Number(
        await fixture.cluster
          .guest(name)
          .probe(
            "exec 3<&0; { journalctl -q -o cat; cat /proc/*/cmdline /proc/*/environ 2>/dev/null; } | grep -acF -f /dev/fd/3 || true",
            what,
          ),
      );
    for (const name of three) {
      const masterauth = (
        await fixture.cluster.guest(name).probe("sed -n 's/^masterauth //p' /etc/datastores/redis/server.conf")
      )
        .trim()
        .replace(/"/g, "");
      ok(masterauth.length > 16);
      for (const secret of [password, key, masterauth]) equal(await found(name, secret), 0);
      ok((await found(name, "redis-server")) > 0, "the search finds what is there");
      deepEqual(
        (
          await fixture.cluster
            .guest(name)
            .probe("stat -c '%a %U' /etc/datastores/redis/server.key /etc/datastores/redis/server.conf")
        )
          .trim()
          .split("\n"),
        ["600 redis", "600 redis"],
      );
    }
  });

  it("is reported as healthy by `status`, which names the problem when a member stops", async () => {
    const well = await fixture.cli("status");
    match(well.all!, /all healthy/);
    await fixture.cluster.guest("sessions-3-2").probe("systemctl stop redis-server");
    const ill = await fixture.cli("status");
    equal(ill.exitCode, 1);
    match(ill.all!, /the server on sessions-3-2 is inactive/);
    await fixture.cluster.guest("sessions-3-2").probe("systemctl start redis-server");
    await fixture.whole(three);
  });

  it("runs the administrator's commands through the `client` command, and reports errors", async () => {
    match((await fixture.cli("client", "sessions-1-1", "CLUSTER", "INFO")).stdout, /^cluster_state:ok/);
    const { exitCode, all } = await fixture.cli("client", "sessions-1-1", "CLUSTER", "FORGET", "0".repeat(40));
    equal(exitCode, 2);
    match(all!, /CLUSTER FORGET on sessions-1-1: ERR Unknown node/);
  });

  it("recovers by itself with all acknowledged writes when a primary is killed", async () => {
    const old = (await fixture.primaries())["1"]!;
    await fixture.during(
      "kill a primary",
      async () => {
        await fixture.cluster.guest(old).probe("systemctl kill -s KILL redis-server");
        await until(`${old} to be back`, async () => (await fixture.nodes(old)).length === three.length);
      },
      { patience: 3 },
    );
    await fixture.whole(three);
  });

  it("does not start a primary whose data volume was emptied, and its replica has taken over; its journal says why", async () => {
    const old = (await fixture.primaries())["3"]!;
    const guest = fixture.cluster.guest(old);
    await fixture.during(
      "empty a primary's volume",
      async () => {
        await guest.probe(
          "systemctl stop redis-server; mv /var/lib/datastore/redis /var/lib/datastore/aside; systemctl start redis-server",
        );
        match(
          await guest.probe("journalctl -q -o cat -u redis-server -n 20"),
          /not started: the data volume once held data and is empty now/,
        );
        await until("its replica to take over", async () => (await fixture.primariesBut(old))["3"] !== undefined);
      },
      { patience: 3, whole: false, mayLose: 2 },
    );
    await fixture.refresh();
    match((await fixture.previewed()).join("; "), new RegExp(`^clean ${old}; start ${old}; join ${old}; verify `));
    await fixture.up();
    await fixture.whole(three);
    await fixture.nothingToDo();
  });

  it("recovers by itself when all members lose power, and loses at most two seconds of writes", async () => {
    await fixture.during(
      "power cut of all",
      async () => {
        await powerCut(three);
        await powerOn(three);
        await fixture.again();
      },
      { patience: 3, mayLose: 2 },
    );
    await fixture.whole(three);
    await fixture.refresh();
    deepEqual(await fixture.previewed(), []);
    await fixture.nothingToDo();
  });
}
