import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { all, sight } from "../provider/datastores/galera/model";
import { of } from "../support/document";
import { acts, Stack } from "../support/stack";

const [three, five] = [of(1, 2, 3), of(1, 2, 3, 4, 5)];
const named = (program: typeof three) => program.members.map(({ name }) => name);
const goesOn = (step: string) =>
  `the last run failed: ${step}: connection lost; this run continues from the observed state`;

describe("a shrink", () => {
  let stack: Stack;
  beforeEach(async () => {
    stack = new Stack();
    await stack.up(five);
    for (const list of [stack.fleet.done, stack.fleet.dialled, stack.fleet.leases]) list.length = 0;
  });
  afterEach(() => stack.fleet.end());
  const breakLeave = (name: string) => {
    stack.fleet.beforeStep = (step, member) => {
      if (step === "leave" && member === name) throw new Error("connection lost");
    };
  };
  const mend = () => {
    stack.fleet.beforeStep = () => undefined;
  };
  const doesAsItSaid = async (program: typeof three, preview: string[]) => {
    deepEqual(await stack.preview(program), preview);
    deepEqual(
      await stack.up(program),
      acts(preview.slice(1).filter((line) => !line.startsWith("the last run failed"))),
    );
    deepEqual([stack.outs.status, stack.outs.known], ["ready", program.members]);
    deepEqual((await stack.preview(program)).slice(1), []);
  };
  const toThree = [
    "members 5 to 3",
    "configure orders-1 orders-2 orders-3",
    "leave orders-5",
    "leave orders-4",
    "verify orders-1 orders-2 orders-3",
  ];

  it("from five to three removes the newest member first, and drops removed members from the state", async () => {
    await doesAsItSaid(three, toThree);
    deepEqual(stack.outs.seen, all(named(three), "synced"));
  });

  it("keeps only the host keys of the remaining members", async () => {
    await stack.up(three);
    deepEqual(
      stack.outs.pins,
      Object.fromEntries(named(three).map((name) => [`server-of-${name}`, `SHA256:of-${name}`])),
    );
  });

  it("also holds the lease on leaving members, in name order", async () => {
    await stack.up(of(2, 3, 4));
    deepEqual(
      stack.fleet.leases,
      named(five).map((name) => `${name}: shop/test: members 5 to 3`),
    );
    deepEqual([...stack.fleet.dialled].sort(), named(five));
  });

  it("can remove members from the middle", () =>
    doesAsItSaid(of(1, 3, 5), [
      "members 5 to 3",
      "configure orders-1 orders-3 orders-5",
      "leave orders-4",
      "leave orders-2",
      "verify orders-1 orders-3 orders-5",
    ]));

  it("that swaps one member for another joins the new one first", () =>
    doesAsItSaid(of(1, 2, 3, 4, 6), [
      "orders-6 for orders-5",
      "install orders-6",
      "mount orders-6",
      "configure orders-1 orders-2 orders-3 orders-4 orders-6",
      "join orders-6",
      "leave orders-5",
      "verify orders-1 orders-2 orders-3 orders-4 orders-6",
    ]));

  it("to one member removes the others one at a time", () =>
    doesAsItSaid(of(1), [
      "members 5 to 1",
      "configure orders-1",
      "leave orders-5",
      "leave orders-4",
      "leave orders-3",
      "leave orders-2",
      "verify orders-1",
    ]));

  describe("that was interrupted while orders-4 was leaving", () => {
    beforeEach(async () => {
      breakLeave("orders-4");
      await rejects(stack.up(three), /leave orders-4: connection lost/);
      mend();
    });

    it("keeps all five members and their observed state", () => {
      deepEqual([stack.outs.status, stack.outs.members, stack.outs.known], ["failed", three.members, five.members]);
      deepEqual(stack.outs.seen["orders-5"], sight("whole:9,left,unconfigured", 5));
      ok(["orders-1", "orders-4"].every((name) => (stack.outs.seen[name] as { size: number }).size === 4));
    });

    it("resumes with the same program", () =>
      doesAsItSaid(three, [
        "members 5 to 3",
        goesOn("leave orders-4"),
        "leave orders-4",
        "verify orders-1 orders-2 orders-3",
      ]));

    it("is reverted by rejoining the member that left", async () => {
      const preview = [
        "members 3 to 5",
        goesOn("leave orders-4"),
        "configure orders-1 orders-2 orders-3 orders-4 orders-5",
        "join orders-5",
        "verify orders-1 orders-2 orders-3 orders-4 orders-5",
      ];
      deepEqual(await stack.preview(five), preview);
      deepEqual(
        (await stack.up(five)).filter((act) => !act.startsWith("configure")),
        acts(preview.slice(3)),
      );
      deepEqual([stack.outs.status, stack.outs.known], ["ready", five.members]);
      deepEqual(stack.outs.seen, all(named(five), "synced"));
    });

    it("still observes the leaving members in a refresh", async () => {
      stack.fleet.unreachable.add("orders-4");
      stack.fleet.seen["orders-5"] = sight("whole:12,left", 5);
      await stack.refresh();
      deepEqual(stack.outs.seen["orders-5"], sight("whole:12,left,unconfigured", 5));
      equal((stack.outs.seen["orders-4"] as { is: string }).is, "up");
      equal(stack.outs.known.length, 5);
    });

    it("is refused in the preview if a refresh found a different cluster state UUID on orders-4", async () => {
      stack.fleet.seen["orders-4"] = sight("whole@B:9", 5);
      await stack.refresh();
      await rejects(
        stack.preview(three),
        /orders: refused: cannot join a member with a different cluster state UUID.*run `pulumi refresh`/,
      );
    });
  });

  describe("by a member that cannot be reached", () => {
    const four = of(1, 2, 3, 4);
    const forget = (...members: string[]) => ({ ...four, forget: members });
    beforeEach(() => {
      stack.fleet.unreachable.add("orders-5");
      stack.fleet.seen = { ...all(named(four), "synced"), "orders-5": sight("split", 5) };
    });

    it("is refused with advice to use `forget`", async () => {
      await rejects(
        stack.up(four),
        /cannot change the cluster while the state of a member or its volume is unknown.*orders-5 is unreachable.*If a member being removed is permanently lost, list it in forget: \["orders-5"\]/s,
      );
      deepEqual(stack.fleet.done, []);
      deepEqual(stack.outs.known, five.members);
    });

    it("succeeds without a leave step once the member is forgotten, and waits only 20 s for it", async () => {
      await rejects(stack.up(four));
      deepEqual(stack.fleet.patience, Object.fromEntries(named(five).map((name) => [name, undefined])));
      await stack.up(forget("orders-5"));
      deepEqual(stack.fleet.patience, {
        ...Object.fromEntries(named(four).map((name) => [name, undefined])),
        "orders-5": 20,
      });
      deepEqual(
        stack.fleet.done.filter((act) => !/^(configure|verify) /.test(act)),
        [],
      );
      deepEqual(
        [stack.outs.status, stack.outs.known, Object.keys(stack.outs.seen)],
        ["ready", four.members, named(four)],
      );
    });

    it("is refused while the cluster still counts it", async () => {
      stack.fleet.seen = {
        ...stack.fleet.seen,
        ...Object.fromEntries(named(four).map((name) => [name, sight("synced/5", 5)])),
      };
      await rejects(
        stack.up(forget("orders-5")),
        /the cluster still counts an unreachable member\. Power off orders-5/,
      );
      deepEqual(stack.fleet.done, []);
    });

    it("can forget the member even if its last observed state caused a refusal", async () => {
      stack.fleet.seen["orders-5"] = sight("whole@B:9", 5);
      stack.fleet.unreachable.clear();
      await rejects(stack.up(four), /cannot join a member with a different cluster state UUID/);
      stack.fleet.unreachable.add("orders-5");
      await stack.refresh();
      await rejects(stack.preview(four), /cannot join a member with a different cluster state UUID/);
      deepEqual(
        (await stack.preview(forget("orders-5"))).filter((line) => line.startsWith("leave")),
        [],
      );
      await stack.up(forget("orders-5"));
      deepEqual([stack.outs.status, stack.outs.known], ["ready", four.members]);
    });

    it("removes the member normally if it responds after all", async () => {
      stack.fleet.unreachable.clear();
      stack.fleet.seen = all(named(five), "synced");
      ok((await stack.up(forget("orders-5"))).includes("leave orders-5"));
    });
  });

  it("is refused while the cluster has a member that is not in the state", async () => {
    const four = stack.outs.known.slice(0, 4);
    stack.outs = { ...stack.outs, members: four, known: four };
    await rejects(stack.up(three), /cannot change a cluster that includes unknown members/);
    deepEqual(stack.fleet.done, []);
  });
});
