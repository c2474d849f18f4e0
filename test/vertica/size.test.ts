import { equal, match, ok } from "node:assert/strict";
import { inOrder } from "../support/inOrder";
import { createDatabase, labFor, type Host } from "./lab";
import { breaks } from "./rules";

const rows = "SELECT count(*), count(DISTINCT id) FROM t";
const holders = "SELECT DISTINCT substr(node_name, 13) FROM storage_containers ORDER BY 1";
const rebalancing = "SELECT count(*) FROM system_sessions WHERE session_type = 'REBALANCE_CLUSTER' AND is_active";
const untilRebalancing = `timeout 30 sh -c "until vsql -U dbadmin -Atc \\"${rebalancing}\\" | grep -q 1; do :; done"`;
/** Leaves a little over 1 MiB on a disk. */
const fill = "fallocate -l $(($(df --output=avail /data | tail -1) - 1050))K /data/filler";

/** Each test continues from the state that the previous one left. */
describe("a database of the fake Vertica that grows and shrinks", function () {
  const lab = labFor(this);
  inOrder(this);
  let a: Host, b: Host, c: Host, d: Host, e: Host;

  before(async () => {
    [a, b, c, d, e] = (await lab.open(5)) as [Host, Host, Host, Host, Host];
    await createDatabase(a, "$A");
    await a.write(1, 100, 2500);
    await a.run("setup --add-hosts $B,$C,$D,$E");
  });

  it("adds no node if the request exceeds the Community Edition's limit", async () => {
    const refused = await a.try("at db_add_node -d db -s $B,$C,$D");
    breaks("add-failed", refused);
    breaks("licence-nodes", refused);
    equal(await a.sql("SELECT node_count FROM system"), "1");
  });

  it("stores nothing on new nodes, and becomes K-safe only when its tables get buddies", async () => {
    await a.run("at db_add_node -d db -s $B,$C");
    equal(await b.sql(holders), "1");
    breaks("too-few-buddies", await b.trySql("SELECT mark_design_ksafe(1)"));
    match(await a.run("at rebalance_data -d db -k 1"), /Marked design 1-safe/);
    equal(await b.sql(`${holders}; SELECT current_fault_tolerance FROM system`), "1\n2\n3\n1");
  });

  it("accepts more nodes with a licence, and does not rebalance onto a full disk", async () => {
    await a.run("cp /srv/premium.key /tmp && at upgrade_license_key -d db -l /tmp/premium.key");
    await b.run("at db_add_node -d db -s $D,$E");
    await d.run(fill);
    equal(await a.sql("SELECT node_name FROM disk_storage WHERE disk_space_free_mb < 2 GROUP BY 1"), "v_db_node0004");
    breaks("disk-full", await a.trySql("SELECT rebalance_cluster()"));
    equal(await a.sql(holders), "1\n2\n3");
    await d.run("rm /data/filler");
  });

  it("rejects a commit if a disk is full", async () => {
    await c.run(fill);
    breaks("disk-full", await a.trySql("INSERT INTO t SELECT id + 1000, text FROM t; COMMIT"));
    await c.run("rm /data/filler");
    equal(await a.sql(rows), "100|100");
  });

  it("aborts a rebalance when its session ends", async () => {
    await b.run(`vsql -U dbadmin -c 'SELECT rebalance_cluster()' & ${untilRebalancing}; kill $!`);
    await a.answers(rebalancing, "0");
    equal(await a.sql(holders), "1\n2\n3");
  });

  it("aborts a rebalance when a node goes down", async () => {
    const rebalance = a.trySql("SELECT rebalance_cluster()");
    await d.run(`${untilRebalancing}; kill -KILL $(cat /data/db/*/vertica.pid)`);
    breaks("cluster-changed", await rebalance);
    await a.run("at restart_node -d db -s $D");
    equal(await a.sql(holders), "1\n2\n3");
  });

  it("rebalances in the background, in a time that depends on the data size, and accepts writes meanwhile", async () => {
    const began = Date.now();
    const second = await b.trySql(`SELECT start_rebalance_cluster(); INSERT INTO t VALUES (101, 'x'); COMMIT;
      SELECT table_name, to_transfer_bytes > 0 FROM rebalance_table_status; SELECT start_rebalance_cluster()`);
    equal(second.stdout, "REBALANCING\n1\nt|t");
    breaks("rebalance-running", second);
    await b.answers(rebalancing, "0");
    ok(Date.now() - began > 2000);
    equal(await b.sql(`${holders}; ${rows}`), "1\n2\n3\n4\n5\n101|101");
  });

  it("survives the loss of two of five nodes, but shuts down if they are buddies", async () => {
    await a.run("at kill_node -s $B,$D");
    equal(await a.sql(rows), "101|101");
    await a.run("at restart_node -d db -s $D && at kill_node -s $C");
    await Promise.all([a.ended(), d.ended(), e.ended()]);
    await Promise.all([b, c].map((host) => host.run("mv /data/db /data/away")));
    breaks("start-segment-missing", await a.try("at return_epoch -d db"));
    await Promise.all([b, c].map((host) => host.run("mv /data/away /data/db")));
    await a.run("at start_db -d db --force");
  });

  it("moves all rows off the nodes that it removes, which cannot come back", async () => {
    await a.run("cp /opt/vertica/config/admintools.conf /root");
    await b.run("at db_remove_node -d db -s $A,$E --skip-directory-cleanup");
    equal(await b.sql(`${holders}; ${rows}`), "2\n3\n4\n101|101");
    await a.run("cp /root/admintools.conf /opt/vertica/config");
    breaks("node-removed", await a.try("at restart_node -d db -s $A"));
    await b.run("setup --remove-hosts $A,$E");
    match(await c.run("cat /opt/vertica/config/admintools.conf"), /^hosts = 198.18.7.2,198.18.7.3,198.18.7.4$/m);
  });

  it("shrinks to one node once its K-safety is 0", async () => {
    await b.sql("SELECT mark_design_ksafe(0)");
    await b.run("at db_remove_node -d db -s $C,$D");
    equal(await b.sql(`${holders}; ${rows}`), "2\n101|101");
    equal(await c.run("ls /data"), "");
  });

  it("starts at boot with the restart policy `always`, but not after a crash", async () => {
    const boot = async () => (await b.try("verticad start; verticad status")).stdout;
    await b.run("verticad stop");
    equal(await boot(), "Vertica: not running");
    await b.run("at set_restart_policy -d db -p always");
    equal(await boot(), "Vertica: running");
    await b.answers(rows, "101|101");
    await b.run("at kill_node -s $B");
    equal(await boot(), "Vertica: not running");
  });
});
