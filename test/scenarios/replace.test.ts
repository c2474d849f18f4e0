import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { all, sight } from "../provider/datastores/galera/model";
import { of } from "../support/document";
import { acts, Stack } from "../support/stack";

const three = of(1, 2, 3);
const names = three.members.map(({ name }) => name);
const madeAgain = {
  ...three,
  members: three.members.map((each) => (each.name === "orders-2" ? { ...each, server: "another" } : each)),
};
const replaced = { ...madeAgain, replace: ["orders-2"] };
const preview = [
  "replace orders-2",
  "install orders-2",
  "mount orders-2",
  "configure orders-2",
  "join orders-2",
  "verify orders-1 orders-2 orders-3",
];

describe("a replacement", () => {
  let stack: Stack;
  beforeEach(async () => {
    stack = new Stack();
    await stack.up(three);
  });
  afterEach(() => stack.fleet.end());
  /** Simulates a new server with the old volume, which has not joined the cluster yet. */
  const makeServer = () => {
    stack.fleet.seen = {
      ...all(names, "synced/2"),
      "orders-2": sight("whole:9,uninstalled,unmounted,unconfigured", 3),
    };
  };

  it("does what its preview said, and pins the new server's host key in place of the old one's", async () => {
    deepEqual(await stack.preview(replaced), preview);
    makeServer();
    deepEqual(await stack.up(replaced), acts(preview.slice(1)));
    deepEqual([stack.outs.status, stack.outs.known], ["ready", replaced.members]);
    deepEqual(Object.keys(stack.outs.pins).sort(), ["another", "server-of-orders-1", "server-of-orders-3"]);
  });

  it("recovers a single-member cluster from its volume, and refuses to replace that volume", async () => {
    stack.fleet.end();
    stack = new Stack();
    const one = of(1);
    await stack.up(one);
    const again = { ...one, replace: ["orders-1"], members: [{ ...one.members[0]!, server: "another" }] };
    const said = await stack.preview(again);
    deepEqual(said.slice(1), [
      "install orders-1",
      "mount orders-1",
      "configure orders-1",
      "recover orders-1",
      "verify orders-1",
    ]);
    const anew = { ...again, members: [{ ...again.members[0]!, volume: "another" }] };
    deepEqual((await stack.preview({ ...anew, replace: undefined }))[4], "bootstrap orders-1");
    await rejects(
      stack.preview(anew),
      /cannot replace a volume unless another member has its data. Seen: orders-1 is the only member/,
    );
    stack.fleet.seen["orders-1"] = sight("whole:9,uninstalled,unmounted,unconfigured", 1);
    deepEqual(await stack.up(again), acts(said.slice(1)));
  });

  it("is not repeated, whether or not the member stays in `replace`", async () => {
    makeServer();
    await stack.up(replaced);
    deepEqual((await stack.preview(replaced)).slice(1), []);
    deepEqual((await stack.preview(madeAgain)).slice(1), []);
    deepEqual(await stack.up(madeAgain), []);
    equal(stack.outs.replace, undefined);
  });

  it("resumes with the same program after a failure", async () => {
    makeServer();
    stack.fleet.beforeStep = (step) => {
      if (step === "join") throw new Error("no donor");
    };
    await rejects(stack.up(replaced), /join orders-2: no donor/);
    stack.fleet.beforeStep = () => undefined;
    deepEqual((await stack.preview(replaced)).slice(2), ["join orders-2", "verify orders-1 orders-2 orders-3"]);
    deepEqual(await stack.up(replaced), acts(["join orders-2", "verify orders-1 orders-2 orders-3"]));
  });

  it("is refused before the server is deleted while another member is down", async () => {
    stack.fleet.seen = { ...all(names, "synced/2"), "orders-3": sight("whole:9", 3) };
    await stack.refresh();
    await rejects(
      stack.preview(replaced),
      /orders: refused: cannot replace a member's server unless all other members are running.*get orders-3 running first/,
    );
  });

  it("is refused while another member is unreachable, and succeeds after the suggested remedy", async () => {
    stack.fleet.unreachable.add("orders-3");
    await stack.refresh();
    ok(
      stack.fleet.printed.includes(
        "[orders] cannot observe orders-3 (waited 20 s for SSH to orders-3 (198.18.0.13); last seen: connect ECONNREFUSED); keeping its last known status",
      ),
    );
    await rejects(
      stack.preview(replaced),
      /cannot change the cluster while the state of a member or its volume is unknown.*orders-3 is unreachable.*delete it with `openstack server delete`, then run `pulumi refresh`/,
    );
    stack.fleet.unreachable.clear();
    stack.fleet.seen = {
      ...all(names, "synced/2"),
      "orders-3": sight("whole:9,uninstalled,unmounted,unconfigured", 3),
    };
    const third = {
      ...three,
      members: three.members.map((each) => (each.name === "orders-3" ? { ...each, server: "third" } : each)),
    };
    await stack.up(third);
    deepEqual(
      await stack.preview({
        ...third,
        members: third.members.map((each) => (each.name === "orders-2" ? { ...each, server: "another" } : each)),
        replace: ["orders-2"],
      }),
      preview,
    );
  });

  it("is refused while a previously replaced server has never been observed", async () => {
    stack.fleet.unreachable.add("orders-2");
    await rejects(stack.up(madeAgain), /orders-2 is unreachable/);
    equal((stack.outs.seen["orders-2"] as { is: string }).is, "unreachable");
    deepEqual((await stack.preview(madeAgain)).slice(2), preview.slice(1));
    const third = madeAgain.members.map((each) => (each.name === "orders-3" ? { ...each, server: "third" } : each));
    await rejects(stack.preview({ ...madeAgain, members: third, replace: ["orders-3"] }), /orders-2 is unreachable/);
  });

  it("also rejoins a member that went down after the preview, because the server is already deleted", async () => {
    await stack.preview(replaced);
    stack.fleet.seen = {
      "orders-1": sight("synced/1", 3),
      "orders-2": sight("whole:9,uninstalled,unmounted,unconfigured", 3),
      "orders-3": sight("whole:9", 3),
    };
    await stack.up(replaced);
    deepEqual(stack.fleet.done.filter((act) => act.startsWith("join")).slice(-2), ["join orders-2", "join orders-3"]);
  });

  it("is planned the same way for a server that was deleted outside Pulumi", async () => {
    deepEqual(await stack.preview(madeAgain), preview);
    makeServer();
    deepEqual(await stack.up(madeAgain), acts(preview.slice(1)));
  });
});
