import { deepEqual, equal, match, rejects } from "node:assert/strict";
import type { RedisContext } from "../../../../provider/datastores/redis/cluster/client";
import { migratingSlotsWithoutOwner } from "../../../../provider/datastores/redis/cluster/nodes";
import type { Action } from "../../../../provider/datastores/redis/plan";
import { reportMemberStatus } from "../../../../provider/datastores/redis/report";
import { formatSlots } from "../../../../provider/datastores/redis/slots/slots";
import { handlersByAction } from "../../../../provider/datastores/redis/actions/handlers";
import type { Guest } from "../../../../provider/guest/guest";
import { cluster } from "../../../support/cluster";
import { canHaveLab, Lab, until, type Build } from "./lab";
import { slow, variants } from "../../../support/depth";

/** Returns a run context for a lab's servers. Commands that need a real host get a healthy fake reply. */
function cared(lab: Lab, persistence: RedisContext["spec"]["options"]["persistence"] = "every-second"): RedisContext {
  const guestOf = (name: string): Guest => {
    const guest = lab.guest(name);
    const probe = async (command: string, stdin?: string): Promise<string> => {
      if (command.startsWith("systemctl show")) return "ActiveState=active\nResult=success\nJob=\n";
      if (command.includes("dpkg-query")) return "5:7.0.15-1~deb12u5\n";
      if (command.startsWith("cat ") || command.endsWith("|| echo held")) return "";
      if (command.startsWith("du -sm ")) return "100\n900\n";
      if (command.includes("blkid"))
        return `TYPE=xfs\nUUID=c0ffee\nmounted=yes\nfiles=2\nmarker={"project":"shop","stack":"test","cluster":"db","member":"${name}","hasHadData":true,"left":false}\n---\n`;
      return guest.probe(command, stdin);
    };
    const run = async (command: string, stdin?: string): Promise<string> => {
      if (command.startsWith("python3 ")) return guest.run(command, stdin);
      if (command.startsWith("systemctl stop ")) await lab.stop(name, "SIGTERM");
      if (command.includes("|| mv -T ")) lab.setDataAside(name);
      if (command.includes("--no-block ")) await lab.start(name);
      return "";
    };
    return { ...guest, probe, run, write: async () => true };
  };
  const of = cluster([], {}, async (name) => guestOf(name));
  return {
    ...of,
    authority: lab.authority,
    spec: { ...of.spec, members: lab.members, options: { vendor: "redis", persistence, configuration: {} } },
  };
}

/** The delay in microseconds for each key written to disk, which simulates a few MB of data. */
const slowly = 30_000;
const keys = 150;

describe("a Redis replica that the package promotes", function () {
  this.timeout(90_000);
  before(function () {
    if (!canHaveLab()) this.skip();
  });

  for (const build of variants<Build>(["redis 7.0", "redis 8.0", "valkey 8.1"]))
    it(`has all data after a crash, even if its last full sync was just before the promotion (${build})`, async () => {
      const lab = await Lab.cluster({ build, members: ["db-1-1", "db-1-2", "db-2-1", "db-3-1"] });
      try {
        const redis = cared(lab);
        const tag = await tagOf(lab, "db-1-1");
        const write = async (primary: string, what: string) => {
          for (let key = 0; key < keys; key++) await lab.ask(primary, "SET", `{${tag}}${what}${key}`, "v");
        };
        await write("db-1-1", "old");
        await until(
          "its disk to have them",
          async () => (await lab.info("db-1-2", "persistence")).aof_rewrite_in_progress === "0" || "not yet",
        );
        await lab.stop("db-1-2", "SIGTERM");
        await write("db-1-1", "meanwhile");
        await lab.start("db-1-2");
        await lab.ask("db-1-2", "CONFIG", "SET", "rdb-key-save-delay", slowly);
        await until(
          "its link",
          async () => (await lab.info("db-1-2", "replication")).master_link_status === "up" || "it has none",
        );
        equal((await lab.info("db-1-2", "persistence")).aof_rewrite_in_progress, "1");
        match(
          (await lab.ask("db-1-2", "SHUTDOWN").catch((error: Error) => error.message)) as string,
          /Errors trying to SHUTDOWN/,
        );
        await perform(redis, "promote", "db-1-2");
        equal((await lab.self("db-1-2")).of, undefined);
        await write("db-1-2", "after");
        await until(
          "its file to be synced",
          async () => Number((await lab.info("db-1-2", "persistence")).aof_pending_bio_fsync) === 0 || "not yet",
        );
        await new Promise((done) => setTimeout(done, 1500));
        for (const name of ["db-1-1", "db-1-2"]) await lab.stop(name);
        await lab.start("db-1-2");
        deepEqual(await lab.ask("db-1-2", "DBSIZE"), 3 * keys);
      } finally {
        await lab.end();
      }
    });
});

/** The primary disconnects the replica in between, which forces a full sync. */
describe("a Redis replica that loses its link between the readiness check and the failover", function () {
  this.timeout(90_000);
  before(function () {
    if (!canHaveLab()) this.skip();
  });

  it("has all of the data after a crash", async () => {
    const lab = await Lab.cluster({
      members: ["db-1-1", "db-1-2", "db-2-1", "db-3-1"],
      configuration: { "repl-diskless-sync-delay": 0, "repl-backlog-size": "16kb" },
    });
    try {
      const tag = await tagOf(lab, "db-1-1");
      const redis = cared(lab);
      const { guest } = redis;
      let isCut = false;
      const cut = async () => {
        isCut = true;
        await lab.ask("db-1-2", "CONFIG", "SET", "rdb-key-save-delay", slowly);
        lab.signal("db-1-2", "SIGSTOP");
        await lab.ask("db-1-1", "CLIENT", "KILL", "TYPE", "replica");
        for (let key = 0; key < keys; key++) await lab.ask("db-1-1", "SET", `{${tag}}${key}`, "x".repeat(5000));
        lab.signal("db-1-2", "SIGCONT");
      };
      redis.guest = async (name) => {
        const real = await guest(name);
        return {
          ...real,
          run: async (command, stdin) => {
            if (!isCut && stdin?.includes('"FAILOVER"')) await cut();
            return real.run(command, stdin);
          },
        };
      };
      await perform(redis, "promote", "db-1-2");
      for (const name of ["db-1-1", "db-1-2"]) await lab.stop(name);
      await lab.start("db-1-2");
      equal(await lab.ask("db-1-2", "DBSIZE"), keys);
    } finally {
      await lab.end();
    }
  });
});

describe("a Redis replica in snapshot mode that the package promotes", function () {
  this.timeout(90_000);
  before(function () {
    if (!canHaveLab()) this.skip();
  });

  it("has a snapshot of all data, even if it has only just begun a diskless full sync", async () => {
    const lab = await Lab.cluster({
      persistence: "snapshots",
      members: ["db-1-1", "db-1-2", "db-2-1", "db-3-1"],
      configuration: { "repl-diskless-load": "swapdb", save: "" },
    });
    try {
      const tag = await tagOf(lab, "db-1-1");
      await lab.stop("db-1-2");
      for (let key = 0; key < 100; key++) await lab.ask("db-1-1", "SET", `{${tag}}${key}`, "v");
      await lab.start("db-1-2");
      await perform(cared(lab, "snapshots"), "promote", "db-1-2");
      for (const name of ["db-1-1", "db-1-2"]) await lab.stop(name);
      await lab.start("db-1-2");
      deepEqual(await lab.ask("db-1-2", "DBSIZE"), 100);
    } finally {
      await lab.end();
    }
  });

  it("takes its own snapshot after one that the server has just started by itself", async () => {
    const lab = await Lab.cluster({ persistence: "snapshots", members: ["db-1-1", "db-1-2", "db-2-1", "db-3-1"] });
    try {
      await lab.ask("db-1-1", "SET", `{${await tagOf(lab, "db-1-1")}}`, "v");
      await lab.ask("db-1-2", "CONFIG", "SET", "rdb-key-save-delay", 2_000_000);
      const redis = cared(lab, "snapshots");
      const { guest } = redis;
      let begun = 0;
      redis.guest = async (name) => {
        const real = await guest(name);
        const run = async (command: string, stdin?: string) => {
          if (stdin?.includes('"BGSAVE"') && begun++ === 0) await lab.ask(name, "BGSAVE");
          return real.run(command, stdin);
        };
        return { ...real, run };
      };
      await perform(redis, "promote", "db-1-2");
      deepEqual([begun, (await lab.info("db-1-2", "persistence")).rdb_saves], [2, "2"]);
    } finally {
      await lab.end();
    }
  });
});

/**
 * The replica loads its primary's data so slowly that client writes overflow the replication buffer, and the primary
 * disconnects it.
 */
describe("a Redis replica whose full sync never finishes", function () {
  this.timeout(120_000);
  before(function () {
    if (!canHaveLab()) this.skip();
  });

  slow("fails the promotion with a remedy, and is promoted once the writes stop", async () => {
    // The delay in microseconds for each key that a server loads.
    const slow = { "key-load-delay": 100_000 };
    const configuration = {
      "client-output-buffer-limit": "replica 1mb 1mb 1",
      "repl-backlog-size": "16kb",
      "repl-diskless-sync-delay": 0,
      ...slow,
    };
    const lab = await Lab.cluster({ members: ["db-1-1", "db-1-2", "db-2-1", "db-3-1"], configuration });
    let writes = true;
    try {
      const tag = await tagOf(lab, "db-1-1");
      for (let key = 0; key < 40; key++) await lab.ask("db-1-1", "SET", `{${tag}}${key}`, "v");
      const writing = (async () => {
        for (let key = 0; writes; key = (key + 1) % 10)
          await lab.ask("db-1-1", "SET", `{${tag}}large${key}`, "x".repeat(50_000));
      })();
      await lab.stop("db-1-2");
      await lab.start("db-1-2");
      await rejects(
        perform(cared(lab), "promote", "db-1-2"),
        /cannot sync db-1-2: its full sync restarted 3 times, .*`client-output-buffer-limit`.* or reduce writes during the sync/,
      );
      writes = false;
      await writing;
      await perform(cared(lab), "promote", "db-1-2");
      equal((await lab.self("db-1-2")).of, undefined);
    } finally {
      writes = false;
      await lab.end();
    }
  });
});

/** `db-1-1` is killed while it migrates a slot to `db-2-1`. */
describe("a Redis slot whose source fails during its migration", function () {
  this.timeout(90_000);
  before(function () {
    if (!canHaveLab()) this.skip();
  });

  for (const build of variants<Build>(["redis 7.0", "valkey 8.1"]))
    it(`is reported, and blocks no step (${build})`, async () => {
      const lab = await Lab.cluster({
        build,
        members: ["db-1-1", "db-1-2", "db-2-1", "db-2-2", "db-3-1"],
        configuration: { "cluster-node-timeout": 2000 },
      });
      try {
        const tag = await tagOf(lab, "db-1-1");
        const slot = Number(await lab.ask("db-1-1", "CLUSTER", "KEYSLOT", tag));
        await lab.ask("db-2-1", "CLUSTER", "SETSLOT", slot, "IMPORTING", (await lab.self("db-1-1")).id);
        await lab.ask("db-1-1", "CLUSTER", "SETSLOT", slot, "MIGRATING", (await lab.self("db-2-1")).id);
        await lab.stop("db-1-1");
        await until(
          "its replica to take over",
          async () => (await lab.self("db-1-2")).of === undefined || "it follows",
        );
        await lab.start("db-1-1");
        await until("it to own no slots", async () => (await lab.self("db-1-1")).slots === "" || "it owns some");
        // If it hears from the importing member first, it loses its slots in two steps and stays an empty primary.
        if ((await lab.self("db-1-1")).of === undefined) await perform(cared(lab), "join", "db-1-1");
        if (build === "redis 7.0")
          await until(
            "the taker to know no owner",
            async () =>
              formatSlots(migratingSlotsWithoutOwner(await lab.nodes("db-2-1"))) === String(slot) || "it does",
          );
        const wrong = async () => (await reportMemberStatus(cared(lab), lab.member("db-2-1"))).wrong?.what ?? "";
        if (build === "redis 7.0")
          match(await wrong(), new RegExp(`^db-2-1 returns CLUSTERDOWN for slots ${slot}, because `));
        else await until("nothing to be wrong", async () => (await wrong()) === "" || wrong());
        await perform(cared(lab), "join", "db-2-2");
      } finally {
        await lab.end();
      }
    });
});

/**
 * `db-1-1` hangs while it imports a slot, `db-1-2` takes over and gets more slots, and `db-1-1` comes back with keys
 * but no slots. On Valkey it then becomes a replica by itself.
 */
describe("a Redis primary that hung and was replaced during a migration", function () {
  this.timeout(90_000);
  before(function () {
    if (!canHaveLab()) this.skip();
  });

  for (const build of variants<Build>(["redis 7.0", "redis 8.0"]))
    it(`becomes a replica of the new primary (${build})`, async () => {
      const members = ["db-1-1", "db-1-2", "db-2-1", "db-3-1"];
      const lab = await Lab.cluster({ build, members, configuration: { "cluster-node-timeout": 2000 } });
      try {
        const [came, comes] = [10922, 10921];
        await lab.ask("db-1-1", "SET", `{${await tagOf(lab, "db-1-1")}}`, "v");
        await lab.ask("db-1-1", "WAIT", 1, 10_000);
        await lab.ask("db-1-1", "CLUSTER", "SETSLOT", comes, "IMPORTING", (await lab.self("db-2-1")).id);
        lab.signal("db-1-1", "SIGSTOP");
        await until(
          "its replica to take over",
          async () => (await lab.self("db-1-2")).of === undefined || "it follows",
        );
        const { id } = await lab.self("db-1-2");
        const isKnown = async (name: string) =>
          (await lab.nodes(name)).some((node) => node.id === id && node.of === undefined);
        for (const name of members.slice(1))
          await until(`${name} to know that`, async () => (await isKnown(name)) || "not yet");
        for (const name of members.slice(1)) await lab.ask(name, "CLUSTER", "SETSLOT", came, "NODE", id);
        // Earlier messages to it list only its own slots, and would make it become a replica by itself.
        const given = Date.now();
        await until(
          "its successor to reach for it anew",
          async () => (await lab.reached("db-1-2", "db-1-1")).every((since) => since > given) || "not yet",
        );
        lab.signal("db-1-1", "SIGCONT");
        await until("it to own nothing", async () => (await lab.self("db-1-1")).slots === "" || "it does");
        const { of } = await lab.self("db-1-1");
        equal(of, undefined);
        await perform(cared(lab), "join", "db-1-1");
        equal((await lab.self("db-1-1")).of, id);
        equal(await lab.ask("db-1-1", "DBSIZE"), 1);
      } finally {
        await lab.end();
      }
    });
});

/**
 * A failover after the plan was made has turned the member into the primary. Its replica would take over during the
 * minutes that a resize takes.
 */
describe("resizing a Redis primary whose replica is still loading its data", function () {
  this.timeout(120_000);
  before(function () {
    if (!canHaveLab()) this.skip();
  });

  it("is refused, and no write is lost", async () => {
    // Without compression, the replica responds while it loads the values.
    const configuration = {
      "cluster-node-timeout": 2000,
      "repl-backlog-size": "16kb",
      "repl-diskless-sync-delay": 0,
      rdbcompression: false,
      "loading-process-events-interval-bytes": 1024,
    };
    const lab = await Lab.cluster({ members: ["db-1-1", "db-1-2", "db-2-1", "db-3-1"], configuration });
    try {
      const tag = await tagOf(lab, "db-1-1");
      const write = async (what: string, count: number) => {
        for (let key = 0; key < count; key++) await lab.ask("db-1-1", "SET", `{${tag}}${what}${key}`, "v".repeat(500));
      };
      await write("old", 200);
      await lab.ask("db-1-2", "CONFIG", "SET", "key-load-delay", 65_000);
      lab.signal("db-1-2", "SIGSTOP");
      await lab.ask("db-1-1", "CLIENT", "KILL", "TYPE", "replica");
      await write("new", 100);
      lab.signal("db-1-2", "SIGCONT");
      await until(
        "the replica to read its data",
        async () => (await lab.info("db-1-2", "persistence")).loading === "1" || "not yet",
      );
      await until(
        "the primary to take it for one that follows",
        async () => (await lab.info("db-1-1", "replication")).slave0?.includes("state=online") || "not yet",
      );
      await write("late", 50);
      const resize = () =>
        until("its replica to take over", async () => (await lab.self("db-1-2")).of === undefined || "it follows");
      const refused = await perform({ ...cared(lab), resize }, "resize", "db-1-1").then(
        () => "",
        (error: Error) => error.message,
      );
      await lab.settled();
      equal(await lab.ask("db-1-2", "DBSIZE"), 350);
      match(refused, /db-1-1 is the primary and db-1-2 is not, because a failover happened after the plan was made/);
    } finally {
      await lab.end();
    }
  });
});

/** The writes since the primary's last snapshot exist only in the replica's memory. */
describe("resizing a Redis replica whose primary has just crashed", function () {
  this.timeout(90_000);
  before(function () {
    if (!canHaveLab()) this.skip();
  });

  it("is refused, and the replica takes over with all writes", async () => {
    const lab = await Lab.cluster({
      persistence: "snapshots",
      members: ["db-1-1", "db-1-2", "db-2-1", "db-3-1"],
      // Long enough for a busy machine to run the check before the replica takes over.
      configuration: { "cluster-node-timeout": 10_000 },
    });
    try {
      const tag = await tagOf(lab, "db-1-1");
      for (let key = 0; key < 100; key++) await lab.ask("db-1-1", "SET", `{${tag}}${key}`, "v");
      await lab.ask("db-1-1", "WAIT", 1, 10_000);
      await lab.stop("db-1-1");
      // The primary comes back while its replica is away.
      const resize = () => lab.start("db-1-1");
      const refused = await perform({ ...cared(lab, "snapshots"), resize }, "resize", "db-1-2").then(
        () => "",
        (error: Error) => error.message,
      );
      await lab.settled();
      equal(await lab.ask("db-1-2", "DBSIZE"), 100);
      match(refused, /db-1-1 does not respond, and db-1-2 may have to take over from it/);
    } finally {
      await lab.end();
    }
  });
});

/**
 * During an upgrade, one of three members already has the newer version. It is about to be promoted, but is still
 * syncing.
 */
describe("a Redis primary that crashes while a replica with a newer version prepares to take over", function () {
  this.timeout(120_000);
  before(function () {
    if (!canHaveLab()) this.skip();
  });

  it("is replaced by the replica that has all data, even though it has the older version", async () => {
    const configuration = { "cluster-node-timeout": 2000, "repl-backlog-size": "16kb", "repl-diskless-sync-delay": 0 };
    const lab = await Lab.cluster({ members: ["db-1-1", "db-1-2", "db-1-3", "db-2-1", "db-3-1"], configuration });
    try {
      await lab.stop("db-1-3", "SIGTERM");
      await lab.start("db-1-3", "redis 8.0");
      await lab.settled();
      const tag = await tagOf(lab, "db-1-1");
      await lab.ask("db-1-1", "CONFIG", "SET", "rdb-key-save-delay", 100_000);
      lab.signal("db-1-3", "SIGSTOP");
      await lab.ask("db-1-1", "CLIENT", "KILL", "TYPE", "replica");
      for (let key = 0; key < 200; key++) await lab.ask("db-1-1", "SET", `{${tag}}${key}`, "v".repeat(500));
      lab.signal("db-1-3", "SIGCONT");
      await until(
        "it to get its data",
        async () => (await lab.info("db-1-3", "replication")).master_sync_in_progress === "1" || "not yet",
      );
      await lab.ask("db-1-1", "WAIT", 1, 10_000);
      const redis = cared(lab);
      const { guest } = redis;
      redis.guest = async (name) => {
        const real = await guest(name);
        return {
          ...real,
          probe: async (command, stdin) =>
            name === "db-1-3" && command.includes("dpkg-query") ? "5:8.0.2-3\n" : real.probe(command, stdin),
        };
      };
      const promoted = perform(redis, "promote", "db-1-3").then(
        () => "",
        (error: Error) => error.message,
      );
      // By then the promotion is waiting for the sync.
      await new Promise((done) => setTimeout(done, 2000));
      await lab.stop("db-1-1");
      await until(
        "another to take over",
        async () =>
          [await lab.self("db-1-2"), await lab.self("db-1-3")].some(({ of }) => of === undefined) || "nobody does",
      );
      await lab.start("db-1-1");
      equal(await promoted, "");
      equal(await lab.ask("db-1-3", "DBSIZE"), 200);
    } finally {
      await lab.end();
    }
  });
});

const perform = async (redis: RedisContext, act: Action, name: string): Promise<void> =>
  handlersByAction[act](
    redis,
    redis.spec.members.find((member) => member.name === name)!,
    { do: act, on: [name] },
  );

/** Returns a hash tag that maps to one of a member's slots. */
async function tagOf(lab: Lab, name: string): Promise<string> {
  const [range = ""] = (await lab.self(name)).slots.split(" ");
  const [first, last] = range.split("-").map(Number);
  for (let number = 0; ; number++) {
    const slot = Number(await lab.ask(name, "CLUSTER", "KEYSLOT", `t${number}`));
    if (slot >= first! && slot <= last!) return `t${number}`;
  }
}
