import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { all, sight } from "../provider/datastores/galera/model";
import { of } from "../support/document";
import { acts, Stack } from "../support/stack";

const [three, five] = [of(1, 2, 3), of(1, 2, 3, 4, 5)];
const goesOn = (step: string) => `the last run failed: ${step}: no donor; this run continues from the observed state`;
const everyone = five.members.map(({ name }) => name);

describe("a grow", () => {
  let stack: Stack;
  beforeEach(() => {
    stack = new Stack();
  });
  afterEach(() => stack.fleet.end());
  const bootstraps = () => stack.fleet.done.filter((act) => act.startsWith("bootstrap"));
  /** Makes the join of a member fail, and optionally leaves the member in the state `word`. */
  const breakJoin = (name: string, word?: string) => {
    stack.fleet.beforeStep = (step, member) => {
      if (step !== "join" || member !== name) return;
      if (word) stack.fleet.seen[name] = sight(word, 5);
      throw new Error("no donor");
    };
  };
  const mend = () => {
    stack.fleet.beforeStep = () => undefined;
  };
  /** Asserts that the run performs exactly the previewed steps and leaves nothing to do. */
  const doesAsItSaid = async (program: typeof three, preview: string[]) => {
    deepEqual(await stack.preview(program), preview);
    deepEqual(
      await stack.up(program),
      acts(preview.slice(1).filter((line) => !line.startsWith("the last run failed"))),
    );
    equal(stack.outs.status, "ready");
    deepEqual(stack.outs.known, program.members);
    deepEqual((await stack.preview(program)).slice(1), []);
    deepEqual(await stack.up(program), []);
  };

  describe("after a create that failed", () => {
    beforeEach(async () => {
      breakJoin("orders-2", "partial:-1");
      await rejects(stack.up(three), /join orders-2: no donor/);
      mend();
    });

    it("resumes with the same program, without a second bootstrap", async () => {
      await doesAsItSaid(three, [
        "create 3 members",
        goesOn("join orders-2"),
        "join orders-2",
        "join orders-3",
        "verify orders-1 orders-2 orders-3",
      ]);
      deepEqual(bootstraps(), ["bootstrap orders-1"]);
    });

    it("resumes with a different number of members", () =>
      doesAsItSaid(of(1), [
        "members 3 to 1",
        goesOn("join orders-2"),
        "configure orders-1",
        "leave orders-2",
        "verify orders-1",
      ]));
  });

  describe("from three to five", () => {
    beforeEach(() => stack.up(three));

    it("joins two members, and ends ready with all five known", async () => {
      await doesAsItSaid(five, [
        "members 3 to 5",
        "install orders-4 orders-5",
        "mount orders-4 orders-5",
        "configure orders-1 orders-2 orders-3 orders-4 orders-5",
        "join orders-4",
        "join orders-5",
        "verify orders-1 orders-2 orders-3 orders-4 orders-5",
      ]);
      deepEqual(stack.outs.seen, all(everyone, "synced"));
      deepEqual(bootstraps(), ["bootstrap orders-1"]);
    });

    it("must be finished before it is reverted if a killed run left unknown members", async () => {
      stack.fleet.seen = all(everyone, "synced");
      await stack.refresh();
      await rejects(
        stack.preview(three),
        /cannot change a cluster that includes unknown members.*restore the arguments of that run and let `pulumi up` finish before you change them again/,
      );
      await rejects(stack.up(three), /cannot change a cluster that includes unknown members/);
      await stack.up(five);
      await doesAsItSaid(three, [
        "members 5 to 3",
        "configure orders-1 orders-2 orders-3",
        "leave orders-5",
        "leave orders-4",
        "verify orders-1 orders-2 orders-3",
      ]);
    });

    it("holds the lease on all five members, labelled with the plan's title", async () => {
      stack.fleet.leases.length = 0;
      await stack.up(five);
      deepEqual(
        stack.fleet.leases,
        everyone.map((name) => `${name}: shop/test: members 3 to 5`),
      );
    });

    it("leaves nothing to do if it is reverted before it starts", async () => {
      await stack.preview(five);
      deepEqual((await stack.preview(three)).slice(1), []);
    });

    describe("which failed when orders-4 joined", () => {
      beforeEach(async () => {
        breakJoin("orders-4", "partial:-1");
        await rejects(stack.up(five), /join orders-4: no donor/);
        mend();
      });

      it("keeps all five members and their observed state", () => {
        deepEqual([stack.outs.status, stack.outs.known], ["failed", five.members]);
        deepEqual(stack.outs.seen, stack.fleet.seen);
      });

      it("resumes with the same program", () =>
        doesAsItSaid(five, [
          "members 3 to 5",
          goesOn("join orders-4"),
          "join orders-4",
          "join orders-5",
          "verify orders-1 orders-2 orders-3 orders-4 orders-5",
        ]));

      it("is reverted with a leave step only for the member that has data", async () => {
        await doesAsItSaid(three, [
          "members 5 to 3",
          goesOn("join orders-4"),
          "configure orders-1 orders-2 orders-3",
          "leave orders-4",
          "verify orders-1 orders-2 orders-3",
        ]);
        deepEqual(
          Object.keys(stack.outs.seen),
          three.members.map(({ name }) => name),
        );
      });

      it("is reverted for one of the two new members", () =>
        doesAsItSaid(of(1, 2, 3, 5), [
          "members 5 to 4",
          goesOn("join orders-4"),
          "configure orders-1 orders-2 orders-3 orders-5",
          "join orders-5",
          "leave orders-4",
          "verify orders-1 orders-2 orders-3 orders-5",
        ]));
    });

    it("removes the newest member first when it is reverted after the join of orders-5 failed", async () => {
      breakJoin("orders-5", "partial:-1");
      await rejects(stack.up(five));
      mend();
      await doesAsItSaid(three, [
        "members 5 to 3",
        goesOn("join orders-5"),
        "configure orders-1 orders-2 orders-3",
        "leave orders-5",
        "leave orders-4",
        "verify orders-1 orders-2 orders-3",
      ]);
    });

    it("is not previewed as a new cluster after it failed to reach any member", async () => {
      everyone.forEach((name) => stack.fleet.unreachable.add(name));
      await rejects(stack.up(five), /cannot change the cluster while the state of a member or its volume is unknown/);
      const preview = await stack.preview(five);
      ok(!preview.includes("bootstrap orders-1"), preview.join("; "));
    });
  });

  it("from one to three joins two members one after another", async () => {
    await stack.up(of(1));
    await doesAsItSaid(three, [
      "members 1 to 3",
      "install orders-2 orders-3",
      "mount orders-2 orders-3",
      "configure orders-1 orders-2 orders-3",
      "join orders-2",
      "join orders-3",
      "verify orders-1 orders-2 orders-3",
    ]);
  });
});
