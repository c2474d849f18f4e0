import { deepEqual, equal, match } from "node:assert/strict";
import { redis } from "../../../../provider/datastores/redis";
import { memberStatusModel as previewModel } from "../../../../provider/datastores/redis/model";
import { checkServersCanBeReplaced } from "../../../../provider/datastores/redis/rules";
import type { Status, RunningStatus } from "../../../../provider/datastores/redis/status";
import type { DesiredClusterState } from "../../../../provider/planning/spec";
import { answerOf, goldens } from "../../../support/plans";
import { after, blank, named, running, silence, runningMembers, type Seen } from "./model";
import { predictionsOf } from "../../../support/predictions";

const { newServer, toStored: kept, assume: recall, afterServerReplaced: underNew } = predictionsOf(previewModel);

/** Parses a size such as `3x1`: shards by replicas per shard. */
const size = (text: string): [shards: number, replicas: number] => {
  const [shards = 0, replicas = 0] = text.split("x").map(Number);
  return [shards, replicas];
};
const down = (data: boolean, more: object = {}): Status => ({
  is: "down",
  data,
  installed: true,
  mounted: true,
  configured: true,
  hasHadData: true,
  left: false,
  ...more,
});

/** Applies an event to one member (`db-1-1=emptied`) or to all members (`all=by:2+1`) of a running cluster. */
function happened(observed: Seen, word: string): Seen {
  const [, name = "", what = ""] = /^(all|db-\d+-\d+)=(.+)$/.exec(word) ?? [];
  if (name === "all") return Object.keys(observed).reduce((now, each) => happened(now, `${each}=${what}`), observed);
  const next = structuredClone(observed);
  const status = next[name];
  const failed = () =>
    runningMembers(next).forEach(([, view]) => {
      if (status?.is === "up") view.failed = [...view.failed, status.id];
    });
  switch (what.split(":")[0]) {
    case "promoted":
      return after(next, { do: "promote", on: [name] }, []);
    case "blank":
      failed();
      next[name] = structuredClone(blank);
      break;
    case "ready":
      next[name] = down(false, { hasHadData: false });
      break;
    case "emptied":
      failed();
      next[name] = down(false);
      break;
    case "data":
      next[name] = down(true);
      break;
    case "estranged":
      next[name] = down(true, { hasHadData: false, configured: false, estranged: true });
      break;
    case "off":
      next[name] = down(true, { hasHadData: false });
      break;
    case "starting":
      next[name] = { ...(down(true) as object), is: "starting" } as Status;
      break;
    case "unreachable":
      next[name] = { is: "unreachable", why: "timed out" };
      break;
    case "silent":
      return silence(next, [
        ...Object.entries(next)
          .filter(([, each]) => each.is === "silent")
          .map(([each]) => each),
        name,
      ]);
    case "mute":
      next[name] = { ...(down(true) as object), is: "silent", why: "max number of clients reached" } as Status;
      break;
    case "gone":
      failed();
      next[name] = { is: "unreachable", why: "timed out" };
      break;
    case "foreign":
      next[name] = { is: "foreign", why: "it holds ext4" };
      break;
    case "alone":
      next[name] = { ...(status as object), is: "down", data: false, id: undefined } as Status;
      return after(next, { do: "start", on: [name] }, []);
    case "old":
      (status as RunningStatus).current = false;
      break;
    case "unconfigured":
      Object.assign(status!, { configured: false });
      break;
    case "by":
      Object.assign(status!, { authorities: what.slice(3).split("+") });
      break;
    case "left":
      Object.assign(status!, { left: true });
      break;
    case "unloaded":
      Object.assign(status!, { unloaded: true });
      break;
    case "unsecured":
      Object.assign(status!, { secured: false });
      break;
    case "held":
      return after(next, { do: "hold", on: [name] }, []);
    case "is":
      Object.assign(status!, { version: what.slice(3), writtenBy: what.slice(3) });
      break;
    case "was":
      Object.assign(status!, {
        version: undefined,
        installed: false,
        mounted: false,
        configured: false,
        writtenBy: what.slice(4),
      });
      break;
    case "unheld":
      Object.assign(status!, { unheld: true });
      break;
    case "new":
      Object.assign(status!, { hasHadData: false });
      break;
    case "strange":
      (status as RunningStatus).knows.push("somebody");
      break;
    case "opens": {
      const [, slot, to = ""] = what.split(":");
      const [giver, taker] = [status as RunningStatus, next[to] as RunningStatus];
      giver.open.push({ slot: Number(slot), peer: to, way: "out" });
      taker.open.push({ slot: Number(slot), peer: name, way: "in" });
      break;
    }
    case "holds": {
      const [, keys, most] = what.split(":").map(Number);
      (status as RunningStatus).memory = { keys: keys! * 2 ** 20, used: (keys! + 2) * 2 ** 20, most: most! * 2 ** 20 };
      break;
    }
    case "unsaved":
      (status as RunningStatus).unsaved = true;
      break;
    case "unlinked":
      (status as RunningStatus).linked = false;
      break;
    case "noslots":
      (status as RunningStatus).slots = "";
      break;
    default:
      throw new Error(`nothing like ${word} happens`);
  }
  return next;
}

const answer = (spec: DesiredClusterState, observed: Seen): string[] => answerOf(redis, spec, observed);

describe("redis plan, by example", () => {
  goldens(`${__dirname}/plans`, redis, ({ want: spec = [], seen: observed = [], then = [] }) => {
    const members = named(...size(spec[0]!));
    const there = observed[0] === "nothing" ? {} : running(...size(observed[0]!));
    const before = { ...Object.fromEntries(members.map((name) => [name, structuredClone(blank)])), ...there } as Seen;
    return { members, seen: then.reduce(happened, before) };
  });
});

describe("replacing a Redis server", () => {
  const observed = (...words: string[]) => words.reduce(happened, running(3, 1));

  it("is refused while another member of its shard has unsaved data", () => {
    match(
      checkServersCanBeReplaced(["db-2-1"], observed("db-2-2=unsaved"))!.message,
      /Seen: .*db-2-2 is up as replica \(6 known nodes, data not yet saved to disk\).* Wait until db-2-2 has saved its data, then run `pulumi refresh`/,
    );
    match(
      checkServersCanBeReplaced(["db-2-2"], observed("db-2-1=unsaved"))!.message,
      /^refused: cannot replace a server while another member of its shard has unsaved data\. Seen: db-2-1 is up as primary .* wait until `npx pulumi-openstack-datastores status` no longer reports unsaved data/,
    );
    equal(checkServersCanBeReplaced(["db-2-2"], observed("db-1-1=unsaved")), undefined);
  });
});

describe("the Redis preview model", () => {
  it("assumes that a cluster with no stored status is healthy and needs no steps", () => {
    const members = named(4, 2);
    deepEqual(answer({ members }, recall(members, {})), []);
  });

  it("assumes the last observed status, and that a starting member is now up", () => {
    const members = named(3, 1);
    const observed = running(3, 1, () => 1);
    deepEqual(recall(members, observed), observed);
    equal(
      (
        recall(members, {
          ...observed,
          "db-2-2": { ...(observed["db-2-2"] as RunningStatus), is: "starting" } as unknown as Status,
        })["db-2-2"] as RunningStatus
      ).is,
      "up",
    );
  });

  it("treats added members as new servers", () => {
    const members = named(4, 1);
    const now = {
      ...recall(named(3, 1), running(3, 1)),
      ...Object.fromEntries(["db-4-1", "db-4-2"].map((name) => [name, newServer])),
    };
    deepEqual(answer({ members }, now).slice(0, 3), [
      "install db-4-1 db-4-2",
      "mount db-4-1 db-4-2",
      "configure db-4-1 db-4-2",
    ]);
  });

  it("assumes that a failover in progress has finished", () => {
    const members = named(3, 1);
    const [before, later] = [running(3, 1), running(3, 1, (shard) => (shard === 1 ? 1 : 0))];
    const mixed = { ...before, "db-1-1": later["db-1-1"]! };
    equal(answer({ members }, mixed)[0]!.split(":")[1]!.split(".")[0], " cannot change the cluster during a failover");
    deepEqual(answer({ members }, recall(members, mixed)), []);
  });

  it("stores no volatile fields", () => {
    const observed = running(3, 1);
    (observed["db-1-1"] as RunningStatus).offset = 7;
    deepEqual(kept(observed), running(3, 1));
  });

  it("keeps the state of the volume when a server is replaced", () => {
    const observed = running(3, 1);
    deepEqual(underNew(observed["db-1-1"]!), {
      is: "down",
      data: true,
      installed: false,
      mounted: false,
      configured: false,
      hasHadData: true,
      left: false,
    });
    deepEqual(underNew({ is: "unreachable", why: "x" }), newServer);
  });
});
