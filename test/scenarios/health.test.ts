import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { all } from "../provider/datastores/galera/model";
import { news } from "../support/document";
import { JournaledStack } from "../support/journaled";

const members = news.members.map(({ name }) => name);

describe("the status after a refresh", () => {
  let stack: JournaledStack;
  /** Returns the status, and whether the engine reports the refresh as a change. */
  const refresh = async () => {
    const isChange = await stack.refresh();
    return [stack.outs!.status, isChange];
  };
  const disconnect = (names = members) => names.forEach((name) => stack.fleet.unreachable.add(name));
  beforeEach(async () => {
    stack = new JournaledStack();
    await stack.up(news);
  });
  afterEach(() => stack.fleet.end());

  it("is ready while all members are healthy", async () => deepEqual(await refresh(), ["ready", false]));

  it("is unreachable if no member was reached, and `pulumi up` then fails until they are back", async () => {
    disconnect();
    deepEqual(await refresh(), ["unreachable", true]);
    await rejects(stack.up(news), /cannot change the cluster while the state of a member or its volume is unknown/);
    stack.fleet.unreachable.clear();
    await stack.up(news);
    equal(stack.outs!.status, "ready");
  });

  it("is degraded while one member is unreachable, without blocking `pulumi up`", async () => {
    disconnect(["orders-2"]);
    deepEqual(await refresh(), ["degraded", true]);
    deepEqual(await stack.preview(news), []);
    stack.fleet.unreachable.clear();
    deepEqual(await refresh(), ["ready", false]);
  });

  it("is degraded if all databases are down, and `pulumi up` recovers them", async () => {
    stack.fleet.seen = all(members, "whole:9");
    deepEqual(await refresh(), ["degraded", true]);
    ok((await stack.up(news)).includes("recover orders-1"));
    equal(stack.outs!.status, "ready");
  });

  it("is degraded if all databases run outside a primary component", async () => {
    for (const name of members) Object.assign(stack.fleet.seen[name]!, { primary: false, state: "Initialized" });
    deepEqual(await refresh(), ["degraded", true]);
  });

  it("is ready for a stopped cluster, whose servers may be switched off without blocking `pulumi up`", async () => {
    const stopped = { ...news, state: "stopped" };
    await stack.up(stopped);
    deepEqual(await refresh(), ["ready", false]);
    disconnect();
    deepEqual(await refresh(), ["unreachable", true]);
    deepEqual(await stack.preview(stopped), []);
  });

  it("stays failed until a run succeeds", async () => {
    disconnect();
    await rejects(stack.up({ ...news, rootPassword: "another-password" }));
    stack.fleet.unreachable.clear();
    deepEqual(await refresh(), ["failed", true]);
  });
});
