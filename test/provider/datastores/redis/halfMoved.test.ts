import { deepEqual, equal, match } from "node:assert/strict";
import { canHaveLab, Lab, until } from "./lab";
import { keyIn, moving } from "./moving";

const slots = [[0, 60]] as const;
const tags = Array.from({ length: 40 }, (_, index) => keyIn(index + 1));
/** The number of keys in each slot. */
const keys = 500;

/**
 * The slot migration program is killed halfway, as if its host had failed. Servers of the two shards then fail before
 * it runs again.
 */
describe("half-migrated Redis slots", function () {
  this.timeout(180_000);
  let lab: Lab;
  before(function () {
    if (!canHaveLab()) this.skip();
  });
  beforeEach(async () => {
    lab = await Lab.cluster({
      members: ["db-1-1", "db-1-2", "db-2-1", "db-3-1", "db-4-1", "db-4-2"],
      empty: ["db-4-1", "db-4-2"],
      configuration: { "cluster-node-timeout": 3000 },
    });
    for (const tag of tags)
      await lab.ask(
        "db-1-1",
        "EVAL",
        "for i = 1, ARGV[1] do redis.call('HSET', KEYS[1] .. i, 'a', 1, 'b', 2, 'c', 3) end",
        1,
        tag,
        keys,
      );
    const { ended } = await moving(lab, "db-1-1", "db-4-1", slots);
    await until("half of the keys to have come, and some of a slot that is on its way", async () => {
      if (Number(await lab.ask("db-4-1", "DBSIZE")) <= (tags.length * keys) / 2) return "too few";
      ended.kill("SIGSTOP");
      const [come] = await comeOf();
      if (come !== undefined) return true;
      ended.kill("SIGCONT");
      return "none is in the middle";
    });
    ended.kill("SIGKILL");
    await ended;
  });
  afterEach(() => lab?.end());
  /** Returns the target's keys in the first importing slot that has any. */
  const comeOf = async (): Promise<string[]> => {
    for (const { slot } of (await lab.self("db-4-1")).open) {
      const come = (await lab.ask("db-4-1", "CLUSTER", "GETKEYSINSLOT", slot, keys)) as string[];
      if (come.length > 0) return come;
    }
    return [];
  };

  const fail = async (name: string, heir: string) => {
    await lab.stop(name);
    await until(`${heir} to take over`, async () => (await lab.self(heir)).of === undefined || "it follows");
    await lab.start(name);
  };
  const fieldsOf = (name: string, key: string) => lab.ask(name, "HLEN", key);
  const goOn = async (taker: string) => {
    const { exitCode, all = "" } = await (await moving(lab, "db-1-2", taker, slots)).ended;
    equal(exitCode, 0, all);
    await lab.settled();
    return all;
  };

  it("keep the old value under another name when a client could not find a key and recreated it", async () => {
    await fail("db-1-1", "db-1-2");
    const gone = await comeOf();
    for (const key of gone) await lab.ask("db-1-2", "HSET", key, "d", 4);
    match(
      await goOn("db-4-1"),
      new RegExp(
        `; ${gone.length} keys existed on both shards; their older values are kept in keys named datastores-replaced:…$`,
      ),
    );
    const kept = (await lab.ask("db-4-1", "KEYS", "datastores-replaced:*")) as string[];
    deepEqual(kept.map((key) => key.replace(/^datastores-replaced:\{\d+\}:/, "")).sort(), [...gone].sort());
    for (const key of kept) equal(await fieldsOf("db-4-1", key), 3, key);
    for (const key of gone) equal(await fieldsOf("db-4-1", key), 1, key);
    equal(await lab.ask("db-4-1", "DBSIZE"), tags.length * keys + gone.length);
  });

  it("finish migrating after both primaries failed and no server reports the migration any more", async () => {
    await fail("db-1-1", "db-1-2");
    await fail("db-4-1", "db-4-2");
    await lab.settled();
    for (const name of ["db-1-2", "db-4-2"]) deepEqual((await lab.self(name)).open, []);
    await goOn("db-4-2");
    equal(await lab.ask("db-4-2", "DBSIZE"), tags.length * keys);
  });
});
