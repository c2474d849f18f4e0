import { equal, match, notEqual, ok } from "node:assert/strict";
import { detectMirror } from "../../devcloud/mirror";
import { inOrder } from "../support/inOrder";
import { debOf, labFor, type Host } from "../vertica/lab";
import { releases } from "../vertica/packages";

const apt = "apt-get -q -y --no-install-recommends install";
const rows = "SELECT count(*), count(DISTINCT id) FROM t";
const states = "SELECT node_state FROM nodes ORDER BY node_name";

/** As on a guest: SSH as Debian sets it up, no login for root, and a user who may use sudo. */
const likeAGuest = `rm /etc/ssh/sshd_config.d/00-quick.conf
useradd --create-home --shell /bin/bash operator1
mv /root/.ssh /root/key /home/operator1 && chown -R operator1: /home/operator1
echo 'operator1 ALL=(ALL) NOPASSWD:ALL' >/etc/sudoers.d/operator1
timeout 10 sh -c 'until [ -s /run/sshd.pid ]; do sleep 0.1; done'; kill -HUP $(cat /run/sshd.pid)`;

const installer = (name: string) => `runuser -u operator1 -- sudo /opt/vertica/sbin/${name} --hosts $ALL \\
  --ssh-identity /home/operator1/key --dba-user dbadmin --dba-user-password-disabled --data-dir /data \\
  --point-to-point --accept-eula --license CE --failure-threshold NONE`;

/** The tests depend on their order. */
describe("the package of the stand-in for Vertica in a Debian 12", function () {
  const lab = labFor(this);
  inOrder(this);
  let a: Host, b: Host, c: Host;
  const onAll = (command: string) => Promise.all([a, b, c].map((host) => host.run(command)));

  before(async () => {
    [a, b, c] = (await lab.open(3, likeAGuest)) as [Host, Host, Host];
  });

  it("needs dialog, which apt brings and dpkg does not", async () => {
    match((await a.try(`dpkg -i ${debOf(releases[0])}`)).stderr, /vertica depends on dialog/);
    await a.run("dpkg --purge vertica");
    for (const { debian } of [a, b, c]) {
      await debian.run("cat >/etc/apt/apt.conf.d/90fetching", (await detectMirror()).fetching.join("\n"));
      await debian.fetch(`apt-get -q update && ${apt} --download-only dialog`);
      await debian.run(`${apt} ${debOf(releases[0])}`);
    }
    equal(await c.run("vertica --version"), `Vertica Analytic Database v${releases[0]}`);
  });

  it("is set up on all hosts through sudo, with an administrator who logs in to each, and a service", async () => {
    await a.run(installer("install_vertica"));
    equal(await b.run('su - dbadmin -c "ssh -o StrictHostKeyChecking=no $C id -gn"'), "verticadba");
    equal(await c.run("systemctl is-enabled verticad && systemd-analyze verify verticad.service 2>&1"), "enabled");
  });

  it("makes a database whose nodes run as the administrator, and are light", async () => {
    match(await b.run('su - dbadmin -c "admintools -t create_db -d db -s $ALL"'), /Database db created successfully/);
    await a.run("su - dbadmin -c vsql", "CREATE TABLE t (id int, text varchar)");
    await a.write(1, 1000);
    const [user, kib] = (await c.run("ps -o user=,rss= -C vertica")).split(/ +/);
    equal(user, "dbadmin");
    ok(Number(kib) < 60_000, kib);
  });

  it("continues without an isolated node, which acknowledges nothing and exits", async () => {
    await a.run("ip link set eth0 down");
    const [alone] = await Promise.all([a.trySql("INSERT INTO t VALUES (0, 'x'); COMMIT"), b.write(1001, 1100)]);
    notEqual(alone.exitCode, 0);
    await a.ended();
    equal(await c.sql(`${states}; ${rows}`), "DOWN\nUP\nUP\n1100|1100");
    await a.run("ip link set eth0 up && verticad start");
    await c.answers(states, "UP\nUP\nUP");
  });

  it("continues without a frozen node, which exits when it resumes", async () => {
    await b.signal("STOP");
    await a.write(1101, 1200);
    await b.signal("CONT");
    await b.ended();
    await a.run("at restart_node -d db -s $B && at stop_node -s $C");
    equal(await b.sql(rows), "1200|1200");
  });

  it("is upgraded with all rows through every release", async () => {
    for (const release of releases.slice(1)) {
      await a.run("at stop_db -d db");
      await onAll(`${apt} ${debOf(release)}`);
      await a.run(`${installer("update_vertica")} --deb ${debOf(release)} && at start_db -d db`);
      equal(await c.sql(`SELECT version(); ${rows}`), `Vertica Analytic Database v${release}\n1200|1200`);
    }
  });

  it("keeps the data when it is removed", async () => {
    await c.run("at stop_db -d db && apt-get -q -y remove vertica");
    equal(await c.run("ls /opt/vertica"), "config");
    equal(await c.run("ls /data/db"), "v_db_node0003_catalog\nv_db_node0003_data");
  });
});
