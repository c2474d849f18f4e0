import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { datastoreByName } from "../../provider/datastores";
import { readyHostStatus } from "../../provider/member/model";
import { previewPlan } from "../../provider/preview/previewPlan";
import { running as cassandra } from "../provider/datastores/cassandra/model";
import { all as galera } from "../provider/datastores/galera/model";
import { named, running as mongodb } from "../provider/datastores/mongodb/model";
import { running as redis } from "../provider/datastores/redis/model";
import { running as vertica } from "../provider/datastores/vertica/model";
import { member } from "../support/cluster";
import { known, of } from "../support/document";
import { JournaledStack } from "../support/journaled";
import { predictionsOf } from "../support/predictions";

const silent = { is: "silent", why: "timed out", ...readyHostStatus } as const;

describe("a member that was unresponsive at the last refresh", () => {
  let stack: JournaledStack;
  let answerAgain: () => void;
  beforeEach(async () => {
    stack = new JournaledStack();
    await stack.up(of(1, 2, 3));
    const healthy = stack.fleet.seen["orders-2"]!;
    stack.fleet.seen["orders-2"] = silent;
    await stack.refresh();
    answerAgain = () => (stack.fleet.seen["orders-2"] = healthy);
  });
  afterEach(() => stack.fleet.end());

  it("does not block a change once it answers again, without another refresh", async () => {
    answerAgain();
    const program = { ...of(1, 2, 3), rootPassword: "another-password" };
    const [, warning, ...plan] = await stack.preview(program);
    match(warning!, /^warning: orders-2 did not respond when last observed/);
    match(plan[0]!, /^secure orders-1/);
    await stack.up(program);
    deepEqual(await stack.preview(program), []);
  });

  it("is refused by the run while it does not answer, and the same command works once it does", async () => {
    const done = stack.fleet.done.length;
    await rejects(stack.up(of(1, 2, 3)), /orders-2 is running but not responding/);
    equal(stack.fleet.done.length, done);
    answerAgain();
    await stack.up(of(1, 2, 3));
    equal(stack.outs!.status, "ready");
  });

  it("still blocks the preview of a replacement, which deletes a server before any member is observed", async () => {
    const members = [...of(1, 2).members, { ...member("orders-3"), server: "another" }];
    await rejects(stack.preview({ ...of(), members, replace: ["orders-3"] }), /orders-2 is running but not responding/);
  });
});

describe("the preview of a cluster with unresponsive members", () => {
  const three = ["db-1", "db-2", "db-3"];
  const clusters: Record<string, Record<string, object>> = {
    galera: galera(three, "synced"),
    redis: redis(3, 1),
    cassandra: cassandra(three),
    mongodb: mongodb(named({ shards: 2, members: 3, config: 3, routers: 1 })),
    vertica: vertica(three),
  };

  for (const [datastore, healthy] of Object.entries(clusters))
    it(`is not refused for ${datastore}, whether one member or all were unresponsive`, () => {
      const names = Object.keys(healthy);
      const members = names.map(member);
      const document = { ...known, datastore, options: {}, members };
      for (const affected of [...names.map((name) => [name]), names]) {
        const observed = { ...healthy, ...Object.fromEntries(affected.map((name) => [name, silent])) };
        const stored = {
          ...document,
          known: members,
          seen: predictionsOf(datastoreByName(datastore).model).toStored(observed as never),
          unreached: [],
        };
        const { refused, lines } = previewPlan(stored, document);
        equal(refused?.message, undefined, affected.join());
        match(lines[0]!, /^warning: .* did not respond/);
      }
    });
});
