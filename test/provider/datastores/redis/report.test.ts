import { deepEqual, match } from "node:assert/strict";
import type { RedisContext } from "../../../../provider/datastores/redis/cluster/client";
import { reportMemberStatus } from "../../../../provider/datastores/redis/report";
import type { Guest } from "../../../../provider/guest/guest";
import { cluster, member } from "../../../support/cluster";

const [primary, replica, other] = ["a", "b", "c"].map((letter) => letter.repeat(40)) as [string, string, string];
const node = (id: string, flags: string, of = "-", slots = "") =>
  `${id} 198.18.0.1:6379@16379 ${flags} ${of} 0 1 1 connected ${slots}\n`;

/** The replies of a member's server, in the format of Redis 7.0, and the state of its guest. */
interface Answers {
  unit?: string;
  nodes?: string;
  state?: string;
  info?: Record<string, string | number>;
  silent?: string;
  id?: string;
  held?: boolean;
  wanted?: "stopped";
  first?: boolean;
  syncs?: number;
}

async function told({
  unit = "active",
  nodes = node(primary, "master", "-", "0-16383") + node(replica, "myself,slave", primary),
  state = "ok",
  info = {},
  silent,
  id = replica,
  held = false,
  wanted,
  first = false,
  syncs = 1,
}: Answers) {
  const guest: Guest = {
    name: "db-1-2",
    log: () => undefined,
    run: () => Promise.reject(new Error("a report changes nothing")),
    write: () => Promise.reject(new Error("a report changes nothing")),
    probe: async (command) => {
      if (command.includes("-p ActiveState -p Job")) return `ActiveState=${unit}\nJob=\n`;
      if (command.includes("echo held")) return held ? "held\n" : "";
      if (command.includes("dpkg-query")) return "5:7.0.15-1~deb12u5\n";
      if (command.includes("Full resync from")) return `${syncs}\n`;
      if (command.includes("temp-*.incr")) return first ? "first=yes\n" : "";
      if (!command.startsWith("python3 -c")) throw new Error(`nobody asks ${command}`);
      if (silent) throw new Error(silent);
      const all = Object.entries({
        role: "slave",
        master_link_status: "up",
        slave_read_repl_offset: 900,
        slave_repl_offset: 900,
        loading: 0,
        aof_last_write_status: "ok",
        rdb_last_bgsave_status: "ok",
        ...info,
      });
      return JSON.stringify([
        ["flags", ["on"], "passwords", []],
        id,
        nodes,
        `cluster_state:${state}\r\n`,
        all.map(([key, value]) => `${key}:${value}\r\n`).join(""),
        "",
        "",
      ]);
    },
  };
  const of = { ...cluster([], {}, async () => guest), authority: { certificate: "", key: "of the authority" } };
  return reportMemberStatus(
    { ...of, spec: { ...of.spec, state: wanted, options: { vendor: "redis", configuration: {} } } } as RedisContext,
    member("db-1-2"),
  );
}

describe("redis report", () => {
  it("shows the lag of a healthy replica", async () => {
    deepEqual(await told({}), {
      role: "replica",
      state: "cluster ok",
      lag: { words: "0 bytes", measures: { behind: 0 } },
      version: "7.0.15",
    });
    deepEqual((await told({ info: { slave_read_repl_offset: 1000 } })).lag, {
      words: "100 bytes",
      measures: { behind: 100 },
    });
  });

  it("shows a held member as a problem only if it should be running", async () => {
    const stopped = { role: "stopped", state: "held", version: "7.0.15" };
    deepEqual(await told({ unit: "inactive", held: true, wanted: "stopped" }), stopped);
    deepEqual(await told({ unit: "inactive", held: true }), {
      ...stopped,
      wrong: { what: "the server on db-1-2 is held stopped, but should be running" },
    });
  });

  it("shows a healthy primary", async () => {
    const nodes = node(primary, "myself,master", "-", "0-16383") + node(replica, "slave", primary);
    deepEqual(await told({ nodes, id: primary, info: { role: "master" } }), {
      role: "primary",
      state: "cluster ok",
      version: "7.0.15",
    });
  });

  it("distinguishes a server that is down from one that is unresponsive or starting", async () => {
    deepEqual(await told({ unit: "failed" }), {
      role: "down",
      state: "failed",
      version: "7.0.15",
      wrong: { what: "the server on db-1-2 is failed" },
    });
    const { role, wrong } = await told({ silent: "connection refused" });
    deepEqual([role, wrong], ["silent", { what: "the server on db-1-2 does not respond: connection refused" }]);
    deepEqual((await told({ unit: "activating", silent: "connection refused" })).role, "starting");
    deepEqual((await told({ silent: "LOADING Redis is loading the dataset in memory" })).role, "starting");
  });

  it("shows no problem for a routine rewrite of the append-only file", async () =>
    deepEqual((await told({ info: { aof_rewrite_in_progress: 1 } })).wrong, undefined));

  it("shows that a member is loading its data", async () =>
    deepEqual((await told({ info: { loading: 1 } })).state, "loads its data"));

  for (const [what, answers, words] of [
    [
      "whose cluster is in state fail",
      { state: "fail" },
      /^db-1-2 reports cluster state fail: some slots have no owner/,
    ],
    [
      "that has lost its primary",
      { info: { master_link_status: "down" } },
      /^db-1-2 is not in sync with its primary: the replication link is down$/,
    ],
    [
      "whose importing slots have no owner",
      {
        nodes:
          `${node(primary, "myself,master", "-", "5-16383")}`.replace(
            "5-16383",
            `5-16383 [3-<-${other}] [4-<-${other}]`,
          ) +
          node(other, "slave", replica) +
          node(replica, "master", "-", "0-2"),
        id: primary,
        info: { role: "master" },
      },
      /^db-1-2 returns CLUSTERDOWN for slots 3-4, because .* Run `pulumi up` to finish the move$/,
    ],
    [
      "whose full sync keeps restarting",
      { info: { master_link_status: "down" }, syncs: 4 },
      /^db-1-2 has begun 4 full syncs within a day .*`client-output-buffer-limit`/,
    ],
    [
      "with unsaved data",
      { info: { aof_rewrite_in_progress: 1 }, first: true },
      /^db-1-2 has unsaved data in memory, and is still writing them to disk/,
    ],
    ["whose disk is full", { info: { aof_last_write_status: "err" } }, /^the last write to disk failed on db-1-2$/],
    [
      "whose last snapshot failed",
      { info: { rdb_last_bgsave_status: "err" } },
      /^the last write to disk failed on db-1-2/,
    ],
    [
      "that knows a failed node",
      {
        nodes:
          node(primary, "master", "-", "0-16383") +
          node(replica, "myself,slave", primary) +
          node(other, "slave,fail", primary),
      },
      /^db-1-2 reports 1 failed node$/,
    ],
  ] as [string, Answers, RegExp][])
    it(`describes the problem of a member ${what}`, async () => match((await told(answers)).wrong!.what, words));
});
