import { deepEqual, equal, match, ok } from "node:assert/strict";
import { exec } from "../../../devcloud";
import { seed, today, type Cuts } from "../interruptions";
import { until } from "../fixture";
import { qualities } from "./qualities";
import { named, RedisFixture } from "./fixture";

const creation = ["install", "mount", "configure", "start", "bootstrap", "join", "verify"];
const [three, four, five] = [named(3, 1), named(4, 1), named(5, 1)];

/** The context that the parts of a suite share: the cluster, and how its steps are interrupted. */
interface Life {
  fixture: RedisFixture;
  cuts: Cuts;
  /** Interrupts the first of these steps that a run reaches. */
  cutAt(steps: string[], place: number): Promise<string>;
  /**
   * Returns the seconds of writes that an interruption may lose. A power loss drops what the guest has not yet synced
   * to disk, which it does each second, or sent to its replica. Other interruptions lose nothing.
   */
  lost(step: string, place: number): number;
}
type Part = (life: Life) => void;

const creationCut: Part = ({ cuts, cutAt }) => {
  for (const [place, step] of creation.entries())
    it(`is interrupted in ${step} by ${cuts.kind(step, place)} during its creation`, () =>
      cutAt(creation.slice(place), place));
};

const created: Part = ({ fixture }) => {
  it("finishes its creation with three shards, each with a primary and a replica on different hosts", async () => {
    await fixture.up();
    await fixture.whole(three);
    await fixture.nothingToDo();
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
    const hosts = new Map(
      (JSON.parse(stdout) as { Name: string; Host: string }[]).map(({ Name, Host }) => [Name, Host]),
    );
    for (const shard of [1, 2, 3])
      equal(new Set([1, 2].map((number) => hosts.get(`sessions-${shard}-${number}`))).size, 2, `shard ${shard}`);
  });

  it("accepts continuous writes from a cluster-aware client over TLS", async () => {
    await fixture.write();
    await fixture.fill(60_000);
  });
};

const growth: Part = ({ fixture, cuts, cutAt, lost }) => {
  it(`grows to four shards as previewed, and resumes a move that is interrupted by ${cuts.kind("move", 10)}`, async () => {
    await fixture.setConfig({ shards: 4 });
    const steps = await fixture.previewed();
    deepEqual(
      steps.map((line) => line.replace(/-\d+-\d+/g, "").split(" ")[0]),
      ["install", "mount", "configure", "start", "join", "join", "move", "move", "move", "verify"],
    );
    match(steps[6]!, /^move sessions-[123]-[12] to sessions-4-1 \(136[56] slots\)$/);
    await fixture.during(
      "grow 3 to 4 shards, a move cut",
      async () => {
        await cutAt(["move"], 10);
        await fixture.up();
      },
      { mayLose: lost("move", 10) },
    );
    await fixture.whole(four);
    await fixture.nothingToDo();
  });

  it("moves keys at least as fast as `redis-cli --cluster reshard` does on the same guests", async () => {
    const [ours, theirs] = [await fixture.moved(), await fixture.resharded("4", "1", 1365)];
    console.log(
      `        keys moved a second, while the client writes: ${ours.toFixed(0)}, by redis-cli: ${theirs.toFixed(0)}`,
    );
    ok(ours >= theirs);
  });

  it("grows to five shards after slots were moved by hand", async () => {
    await fixture.setConfig({ shards: 5 });
    await fixture.during("grow 4 to 5 shards", () => fixture.up());
    await fixture.whole(five);
  });

  it(`shrinks to three shards and deletes the servers last, although a leave is interrupted by ${cuts.kind("leave", 11)}`, async () => {
    await fixture.setConfig({ shards: 3 });
    const steps = await fixture.previewed();
    deepEqual(
      steps.filter((line) => line.startsWith("leave")),
      ["leave sessions-5-2", "leave sessions-4-2", "leave sessions-5-1", "leave sessions-4-1"],
    );
    await fixture.during(
      "shrink 5 to 3 shards, a leave cut",
      async () => {
        await cutAt(["leave"], 11);
        equal((await fixture.servers()).length, 10);
        await fixture.up();
      },
      { mayLose: lost("leave", 11) },
    );
    deepEqual(await fixture.servers(), three);
    await fixture.whole(three);
    await fixture.nothingToDo();
  });
};

const settings: Part = ({ fixture, cuts, cutAt, lost }) => {
  it("changes a dynamic setting without a restart", async () => {
    const before = await fixture.starts();
    await fixture.setConfig({ configuration: { "maxmemory-policy": "allkeys-lru" } });
    deepEqual(await fixture.previewed(), [
      `configure ${three.join(" ")} (maxmemory-policy live)`,
      `verify ${three.join(" ")}`,
    ]);
    await fixture.during("change a live setting", () => fixture.up());
    deepEqual(await fixture.starts(), before);
    for (const name of three) match(await fixture.ask(name, "INFO", "memory"), /maxmemory_policy:allkeys-lru/);
  });

  it(`changes a static setting shard by shard, replicas first, although a restart is interrupted by ${cuts.kind("restart", 12)} and a promotion by ${cuts.kind("promote", 13)}`, async () => {
    const before = await fixture.starts();
    await fixture.setConfig({ configuration: { "maxmemory-policy": "allkeys-lru", "io-threads": "2" } });
    const steps = await fixture.previewed();
    deepEqual(
      steps.slice(1, 4).map((line) => line.split(" ")[0]),
      ["restart", "promote", "restart"],
    );
    await fixture.during(
      "change a setting that needs a restart, cut",
      async () => {
        await cutAt(["restart"], 12);
        await cutAt(["promote"], 13);
        await fixture.up();
      },
      { mayLose: Math.max(lost("restart", 12), lost("promote", 13)) },
    );
    await fixture.whole(three);
    const now = await fixture.starts();
    for (const name of three) ok(now[name] !== before[name], `${name} was not restarted`);
    await fixture.nothingToDo();
  });
};

const losses: Part = ({ fixture, cuts, cutAt }) => {
  it(`rejoins a member that lost its keys as a new node, although its clean is interrupted by ${cuts.kind("clean", 14)}`, async () => {
    const guest = fixture.cluster.guest("sessions-1-2");
    await fixture.during(
      "a member without its keys, cut",
      async () => {
        await guest.probe(`systemctl stop ${fixture.server}; rm -r /var/lib/datastore/redis/appendonlydir`);
        await until("the others to know", async () => (await fixture.primariesBut("sessions-1-2"))["1"] !== undefined);
        await fixture.refresh();
        match(
          (await fixture.previewed()).join("; "),
          /^clean sessions-1-2; start sessions-1-2; join sessions-1-2; verify /,
        );
        await cutAt(["clean"], 14);
        await fixture.up();
      },
      { patience: 3, mayLose: 2 },
    );
    await fixture.whole(three);
    match(await fixture.cluster.guest("sessions-1-2").probe("ls /var/lib/datastore"), /^redis\.emptied-\d{14}$/m);
    await fixture.nothingToDo();
  });

  it("replaces a primary's server that was deleted outside Pulumi, and the member returns as a replica", async () => {
    const old = (await fixture.primaries())["2"]!;
    await fixture.during(
      "replace a lost primary",
      async () => {
        await exec(["openstack", "--os-cloud", "devcloud", "server", "delete", "--wait", old]);
        await until("its replica to take over", async () => (await fixture.primariesBut(old))["2"] !== undefined);
        await fixture.refresh();
        match(
          (await fixture.previewed()).join("; "),
          new RegExp(`^install ${old}; mount ${old}; configure ${old}; start ${old}; `),
        );
        await fixture.up();
      },
      { patience: 3, mayLose: 2 },
    );
    await fixture.whole(three);
    await fixture.nothingToDo();
  });
};

const nothingLost: Part = ({ fixture }) => {
  it("has all acknowledged writes, except those not yet replicated at a failover", () => fixture.nothingLost());
};

const destroyed: Part = ({ fixture }) => {
  it("leaves nothing in the cloud when it is destroyed", async () => deepEqual(await fixture.destroy(), []));
};

const lived = (title: string, cuts: Cuts, parts: Part[]): Mocha.Suite =>
  describe(title, function () {
    const fixture = new RedisFixture(this);
    const life: Life = {
      fixture,
      cuts,
      cutAt: (steps, place) => fixture.cutAt(steps, cuts.kind(steps[0]!, place), cuts.after(place)),
      lost: (step, place) => (cuts.kind(step, place) === "a power cut of the guest" ? 2 : 0),
    };
    for (const part of parts) part(life);
  });

/**
 * Defines the whole lifecycle of a Redis cluster, with the real engine, plugin, OpenStack, SSH and servers. Each kind
 * of step is interrupted.
 */
export const life = (title: string, cuts: Cuts): Mocha.Suite =>
  lived(title, cuts, [creationCut, created, growth, settings, losses, nothingLost, destroyed]);

const chapters = {
  "its creation, cut": [creationCut, created, nothingLost],
  "what it is and bears": [created, ({ fixture }) => qualities(fixture), nothingLost],
  "other sizes, cut": [created, growth, nothingLost],
  "other settings, cut": [created, settings, nothingLost],
  "lost keys and servers": [created, losses, nothingLost],
} satisfies Record<string, Part[]>;

/** Defines one part of the suite with a cluster of its own, so that it can run alone. */
export const chapter = (name: keyof typeof chapters): Mocha.Suite =>
  lived(`a Redis cluster on real guests: ${name} (SEED=${seed})`, today, chapters[name]);
