import { deepEqual, equal, match, ok } from "node:assert/strict";
import { inOrder } from "../support/inOrder";
import { createDatabase, labFor, type Host } from "./lab";
import { breaks } from "./rules";

const rows = "SELECT count(*), count(DISTINCT id), max(id) FROM t";
const states = "SELECT node_state FROM nodes ORDER BY node_name";
const upTo = (id: number) => `${id}|${id}|${id}`;
const verticad = "/opt/vertica/sbin/verticad";

/** Each test continues from the state that the previous one left. */
describe("a three-node database of the fake Vertica", function () {
  const lab = labFor(this);
  inOrder(this);
  let a: Host, b: Host, c: Host;

  const killAll = async (...hosts: Host[]) => {
    await Promise.all(hosts.map((host) => host.signal("KILL")));
    await Promise.all(hosts.map((host) => host.ended()));
  };

  before(async () => {
    [a, b, c] = (await lab.open(3)) as [Host, Host, Host];
    await createDatabase(a, "$ALL");
    await a.write(1, 300);
  });

  it("stores each committed row on two nodes", async () => {
    await b.sql("INSERT INTO t VALUES (999, 'never committed')");
    equal(await c.sql(rows), upTo(300));
    equal(await c.sql("SELECT sum(row_count), max(row_count) < 150 FROM projection_storage"), "600|t");
    equal(await c.sql("SELECT designed_fault_tolerance, current_fault_tolerance FROM system"), "1|1");
    equal(await c.sql("SELECT count(*) FROM critical_nodes"), "0");
  });

  it("keeps all acknowledged rows if a node is killed during writes", async () => {
    const inserts = Array.from({ length: 60 }, (_, at) => `INSERT INTO t VALUES (${301 + at}, 'x'); COMMIT;`);
    const writer = b.try("vsql -U dbadmin -At | tee /tmp/acknowledged", inserts.join("\n"));
    await b.run("timeout 30 sh -c 'until grep -qs COMMIT /tmp/acknowledged; do sleep 0.01; done'");
    await a.signal("KILL");
    const { stdout } = await writer;
    const acknowledged = stdout.match(/^1\nCOMMIT$/gm)!.length;
    ok(acknowledged >= 59, stdout);
    ok(Number(await c.sql("SELECT count(DISTINCT id) FROM t")) >= 300 + acknowledged);
    const kept = new Set((await c.sql("SELECT id FROM t")).split("\n").map(Number));
    for (let id = 301; id <= 360; id++) if (!kept.has(id)) await b.write(id, id);
    equal(await c.sql(rows), upTo(360));
    equal(await c.sql("SELECT node_name FROM critical_nodes"), "v_db_node0002\nv_db_node0003");
  });

  it("recovers a node that returns at boot, which rejects clients until it has recovered", async () => {
    await b.write(361, 560, 4000);
    await a.run(`${verticad} start`);
    await b.answers(
      `${states}; SELECT node_name FROM recovery_status WHERE is_running`,
      "RECOVERING\nUP\nUP\nv_db_node0001",
    );
    breaks("node-not-up", await a.trySql("SELECT 1"));
    await b.answers(states, "UP\nUP\nUP");
    await a.run("at kill_node -s $B");
    equal(await a.sql(rows), upTo(560));
  });

  it("recovers a new host with the address of a lost one only with --force", async () => {
    await lab.destroy(b);
    b = await lab.add(2);
    await a.run("setup --hosts $ALL");
    await b.run(`${verticad} start`);
    equal((await b.try(`${verticad} status`)).exitCode, 3);
    breaks("node-empty", await a.try("at restart_node -d db -s $B"));
    breaks("start-timeout", await a.try("at restart_node -d db -s $B --force --timeout 0"));
    await a.answers(states, "UP\nUP\nUP");
    await a.run("at stop_node -s $C");
    equal(await b.sql(rows), upTo(560));
  });

  it("shuts down when a second node stops, and does not start at boot", async () => {
    await a.write(561, 600);
    await a.run("at stop_host -s $A");
    await b.ended();
    await a.run(`${verticad} start`);
    deepEqual([await a.run("at db_status -s DOWN"), await a.run("at show_active_db")], ["db", ""]);
  });

  it("keeps all rows when all nodes start from the last good epoch", async () => {
    breaks("start-unclean", await a.try("at start_db -d db"));
    match(await a.run("at restart_db -d db -e last"), /All Nodes are UP/);
    equal(await c.sql(rows), upTo(600));
  });

  it("keeps all rows when two of three nodes start after a power loss", async () => {
    await a.write(601, 610);
    await killAll(a, b, c);
    await c.run("kill $(cat /run/sshd.pid)");
    const started = await a.try("at start_db -d db --force");
    breaks("host-unreachable", started);
    equal(await b.sql(`${states}; ${rows}`), `UP\nUP\nDOWN\n${upTo(610)}`);
    await c.run("/usr/sbin/sshd");
  });

  it("loses rows if it starts with a node that was behind and without that node's buddy", async () => {
    const epoch = await a.sql("SELECT get_last_good_epoch()");
    await a.write(611, 700);
    await a.run("at stop_db -d db");
    await b.run("kill $(cat /run/sshd.pid)");
    breaks("start-unclean", await a.try("at start_db -d db"));
    equal(await a.run("at return_epoch -d db"), epoch);
    const noted = new RegExp(`^Last good epoch: 0x${Number(epoch).toString(16)} ended at '\\d{4}-[\\d: -]{14}\\+00'`);
    match(await c.run("cat /data/db/*_catalog/Epoch.log"), noted);
    await a.run("at restart_db -d db -e last");
    equal(await a.sql(rows), upTo(610));
  });

  it("does not restore the lost rows when the node that had them returns", async () => {
    await a.write(611, 620);
    await b.run("/usr/sbin/sshd");
    await a.run("at restart_node -d db -s $B && at stop_node -s $A");
    equal(await b.sql(rows), upTo(620));
  });

  it("does not start from a single remaining node, even if empty nodes are forced to start with it", async () => {
    await killAll(b, c);
    await Promise.all([a, b].map((host) => host.run("rm -r /data/db")));
    breaks("start-no-quorum", await c.try("at start_db -d db --force"));
  });

  it("rejects a node with data from another database of the same name", async () => {
    await c.run("cp -a /data/db /root/earlier && at drop_db -d db && at create_db -d db -s $ALL && at stop_node -s $C");
    await c.run("rm -r /data/db && cp -a /root/earlier /data/db");
    breaks("other-database", await c.try("at restart_node -d db -s $C"));
  });
});
