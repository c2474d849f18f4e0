import { deepEqual, equal, match } from "node:assert/strict";
import { reportMemberStatus } from "../../../../provider/datastores/galera/report/report";
import type { Guest } from "../../../../provider/guest/guest";
import { cluster, member } from "../../../support/cluster";
import { status, way } from "./look";

/** The server's status in each of two samples, the state of its systemd unit, and other state of the guest. */
interface Answers {
  unit?: string;
  views?: [string, string?];
  transfer?: boolean;
  package?: string;
  held?: boolean;
  wanted?: "stopped";
  secured?: boolean;
  busy?: string;
  own?: string[];
}

const vitals = (more: Record<string, string | number> = {}) =>
  `${status({
    local_recv_queue: 0,
    flow_control_paused_ns: 5_000_000_000,
    flow_control_sent: 7,
    provider_options: "base_dir = /var/lib/mysql/; gcs.fc_limit = 16; gcs.fc_single_primary = no; pc.weight = 1",
    ...more,
  })}\nversion\t10.11.19-MariaDB-0+deb12u1\n`;

async function told({
  unit = "active",
  views = [vitals()],
  transfer = false,
  package: installed = "1:10.11.19-0+deb12u1\n",
  held = false,
  wanted,
  secured = true,
  busy = "",
  own = [],
}: Answers) {
  const commands: string[] = [];
  const guest: Guest = {
    name: "db-2",
    log: () => undefined,
    run: () => Promise.reject(new Error("a report changes nothing")),
    write: () => Promise.reject(new Error("a report changes nothing")),
    probe: async (command, stdin = "") => {
      if (stdin.includes("INNODB_TRX")) return busy;
      if (stdin.includes("information_schema.TABLES")) return own.map((table) => `(SELECT '${table}')\n`).join("");
      if (stdin.startsWith("(SELECT")) return `${own.join("\n")}\n`;
      commands.push(command);
      if (command.includes("-p ActiveState -p Job")) return `ActiveState=${unit}\nJob=\n`;
      if (command.includes("SHOW GLOBAL STATUS")) return views.filter(Boolean).join("---\n");
      if (command.includes("FROM mysql.global_priv"))
        return `administrator\t${JSON.stringify(way("not-a-secret"))}\ncopies\t1\n---\n${secured ? "1\n" : ""}`;
      if (command.includes("echo held")) return held ? "held\n" : "";
      if (command.includes("sst_in_progress")) return transfer ? "yes\n" : "";
      if (command.includes("dpkg-query")) return installed;
      throw new Error(`nobody asks ${command}`);
    },
  };
  const of = cluster(["db-1", "db-2", "db-3"], {}, async () => guest);
  return { commands, ...(await reportMemberStatus({ ...of, spec: { ...of.spec, state: wanted } }, member("db-2"))) };
}

describe("galera report", () => {
  it("reports no problem for a healthy member", async () => {
    const {
      commands: [, server],
      ...all
    } = await told({});
    deepEqual(all, {
      role: "in cluster",
      state: "Synced",
      lag: { words: "0 writes", measures: { waiting: 0, paused: 0 } },
      version: "10.11.19",
      wrong: undefined,
    });
    match(server!, /sleep 1/);
  });

  it("reports a member that is Synced but rejects queries", async () => {
    const { role, wrong } = await told({ views: [vitals({ ready: "OFF" })] });
    deepEqual(
      [role, wrong],
      [
        "in cluster",
        {
          what: "db-2 is Synced but rejects queries, because wsrep_ready is OFF",
          shownBy: "mariadb -e \"SHOW GLOBAL STATUS LIKE 'wsrep_%'\"",
        },
      ],
    );
  });

  it("reports missing accounts, and how to recreate them", async () => {
    const { role, wrong } = await told({ secured: false });
    equal(role, "in cluster");
    match(
      wrong!.what,
      /^db-2 lacks the accounts that the package created.* `pulumi refresh` and `pulumi up` to recreate them$/,
    );
    const locked = await told({
      views: ["ERROR 1045 (28000): Access denied for user 'root'@'localhost' (using password: NO)\n"],
    });
    equal(locked.role, "locked");
    match(locked.wrong!.what, /^db-2 is running but rejects the administrator's login/);
  });

  it("names the tables with unreplicated rows, and gives the remedy", async () => {
    const { wrong } = await told({ own: ["shop.log (Aria)", "shop.old (MyISAM)"] });
    match(
      wrong!.what,
      /^db-2 has unreplicated rows that would be lost with this member, in shop\.log \(Aria\), shop\.old \(MyISAM\)\. .*Copy the rows into InnoDB tables\. Do not change the engine of the existing tables$/,
    );
    match(wrong!.shownBy!, /ENGINE IN \('Aria', 'MyISAM'\)"$/);
  });

  it("names a slow write without its values", async () => {
    const { wrong } = await told({ busy: "312\t4711\tupdate shop.big set b = 'very secret', a = a + 1\n" });
    deepEqual(wrong, {
      what: "db-2 has been applying `update shop.big` for 312 s, which blocks later writes. Large changes to a table without a primary key are slow on every member",
      shownBy: 'mariadb -e "SHOW FULL PROCESSLIST"',
    });
  });

  it("reports first that a member is outside the cluster, then the write that it is still applying", async () => {
    const outside = vitals({ cluster_status: "non-Primary", cluster_size: 1, local_state_comment: "Initialized" });
    const { wrong } = await told({
      views: [outside, outside],
      busy: "312\t4711\tupdate shop.big set b = 'very secret'\n",
    });
    match(
      wrong!.what,
      /^db-2 is running outside the cluster and rejects queries\. .*; db-2 has been applying `update shop\.big` for 312 s/,
    );
  });

  it("reports no problem for a donor, however far behind it is", async () => {
    const donor = vitals({ local_state_comment: "Donor/Desynced", local_recv_queue: 5000 });
    const { role, state, lag, wrong } = await told({ views: [donor, donor] });
    deepEqual([role, state, lag!.words, wrong], ["donor", "Donor/Desynced", "5000 writes", undefined]);
  });

  for (const [state, role] of [
    ["Joining: receiving State Transfer", "joining"],
    ["Joined", "joining"],
  ] as const)
    it(`reports that a member in state ${state} is still catching up`, async () => {
      const { wrong, ...said } = await told({ views: [vitals({ local_state_comment: state })] });
      deepEqual([said.role, said.state, wrong!.what], [role, state, "db-2 is still catching up with the cluster"]);
    });

  it("reports a held member as a problem only if it should be running", async () => {
    const { commands: _, ...stopped } = await told({ unit: "inactive", held: true, wanted: "stopped" });
    deepEqual(stopped, { role: "stopped", state: "held", version: "10.11.19" });
    deepEqual((await told({ unit: "inactive", held: true })).wrong, {
      what: "MariaDB on db-2 is held stopped, but should be running",
    });
  });

  it("reports the cluster size that a member without a majority sees", async () => {
    const { role, state, wrong } = await told({
      views: [vitals({ cluster_status: "non-Primary", local_state_comment: "Initialized", cluster_size: 1 })],
    });
    deepEqual([role, state], ["outside", "Initialized, non-Primary"]);
    match(wrong!.what, /^db-2 is running outside the cluster and rejects queries\. It sees 1 member, including itself/);
  });

  for (const unit of ["inactive", "failed", "unknown"])
    it(`reports the installed version without querying the server if the unit is ${unit}`, async () => {
      const { role, state, lag, version, wrong, commands } = await told({ unit });
      deepEqual(
        [role, state, lag, version, wrong!.what],
        ["down", unit, undefined, "10.11.19", `MariaDB is not running on db-2: its unit is ${unit}`],
      );
      equal(
        commands.some((command) => command.includes("mariadb --")),
        false,
      );
    });

  it("reports no version if nothing is installed", async () =>
    equal((await told({ unit: "inactive", package: "" })).version, undefined));

  const refuses = "ERROR 2002 (HY000): Can't connect to local server through socket '/run/mysqld/mysqld.sock' (2)\n";
  for (const [unit, transfer, role] of [
    ["activating", true, "joining"],
    ["activating", false, "starting"],
    ["deactivating", false, "stopping"],
    ["active", false, "silent"],
  ] as const)
    it(`reports an unresponsive member that is ${unit}${transfer ? " in a state transfer" : ""} as ${role}`, async () => {
      const { wrong, ...said } = await told({ unit, transfer, views: [refuses] });
      equal(said.role, role);
      if (role === "silent") match(wrong!.what, /does not respond to root on its socket: ERROR 2002/);
    });

  it("uses the first sample if the server exits before the second", async () =>
    deepEqual(
      [(await told({ views: [vitals(), refuses] })).role, (await told({ views: [vitals(), refuses] })).state],
      ["in cluster", "Synced"],
    ));

  describe("replication lag", () => {
    const lag = async (was: Record<string, string | number>, is: Record<string, string | number>) => {
      const { lag: { words, measures } = { words: "", measures: {} }, wrong } = await told({
        views: [vitals(was), vitals(is)],
      });
      return { words, measures, wrong };
    };

    it("counts the writes that are still queued after a second", async () => {
      const { words, measures, wrong } = await lag({ local_recv_queue: 500 }, { local_recv_queue: 1 });
      deepEqual([words, measures, wrong], ["1 write", { waiting: 1, paused: 0 }, undefined]);
    });

    it("reports a queue above the flow control limit, which grows with the cluster size", async () => {
      for (const [waiting, options, isWrong] of [
        [27, "gcs.fc_limit = 16; gcs.fc_single_primary = no", false],
        [28, "gcs.fc_limit = 16; gcs.fc_single_primary = no", true],
        [16, "gcs.fc_limit = 16; gcs.fc_single_primary = yes", false],
        [17, "gcs.fc_limit = 16; gcs.fc_single_primary = yes", true],
        [28, "gcs.fc_limit = 500", false],
        [17, "gcs.fc_limit = 16; gcs.fc_master_slave = YES", true],
      ] as const) {
        const view = { local_recv_queue: waiting, provider_options: options };
        equal((await lag(view, view)).wrong !== undefined, isWrong, `${waiting} of ${options}`);
      }
    });

    it("reports the fraction of time that writes were paused, and blames the member that requested the pause", async () => {
      const since = { flow_control_paused_ns: 5_400_000_000 };
      const other = await lag({}, since);
      deepEqual(
        [other.words, other.measures, other.wrong],
        ["0 writes, paused 40 %", { waiting: 0, paused: 0.4 }, undefined],
      );
      const { wrong } = await lag({}, { ...since, flow_control_sent: 19 });
      deepEqual(wrong, {
        what: "db-2 cannot apply writes as fast as they arrive: its queue holds 0, and flow control paused the cluster's writes for 40 % of a one-second sample",
        shownBy: 'mariadb -e "SHOW FULL PROCESSLIST"',
      });
    });

    it("ignores a negligible pause", async () =>
      equal((await lag({}, { flow_control_paused_ns: 5_050_000_000, flow_control_sent: 8 })).wrong, undefined));
  });
});
