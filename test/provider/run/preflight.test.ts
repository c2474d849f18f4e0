import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { all, sight } from "../datastores/galera/model";
import { of } from "../../support/document";
import { Stack } from "../../support/stack";

const [three, five] = [of(1, 2, 3), of(1, 2, 3, 4, 5)];
const members = three.members.map(({ name }) => name);
const everyone = five.members.map(({ name }) => name);
/** Host properties that cause an error on a new host, and warnings on any host. */
const full = { space: "204800 /", swappiness: "60", SwapTotal: "2097152" };
const swaps = (...names: string[]) =>
  `warning: the kernel should not swap out database memory while other memory is available. Seen: ${names.join(", ")}: 2048 MiB of swap, vm.swappiness = 60. Way forward: run \`echo vm.swappiness = 1 | sudo tee /etc/sysctl.d/99-swappiness.conf\`, then \`sudo sysctl --system\`.`;

describe("a preflight", () => {
  let stack: Stack;
  beforeEach(() => {
    stack = new Stack();
  });
  afterEach(() => stack.fleet.end());
  const warnings = () => stack.said.filter((line) => line.startsWith("warning: "));
  const failure = async (program: typeof three): Promise<string[]> =>
    stack.up(program).then(
      () => {
        throw new Error("it should have failed");
      },
      (error) => (error as { reasons: string[] }).reasons,
    );

  it("inspects each host once, and reports nothing if all are healthy", async () => {
    await stack.up(three);
    deepEqual([stack.fleet.inspected.sort(), warnings(), stack.outs.status], [members, [], "ready"]);
  });

  it("stops a create before its first step with all findings, and lets it continue once they are fixed", async () => {
    stack.fleet.machines["orders-1"] = full;
    stack.fleet.machines["orders-3"] = { ...full, xfs: "no" };
    const reasons = await failure(three);
    deepEqual(
      reasons.map((reason) => reason.replace(/ Way forward.*/, "")),
      [
        "refused: cannot use a host whose kernel does not support XFS. Seen: orders-3: XFS is neither built in nor available as a module.",
        "refused: must have 700 MiB free on the root file system. Seen: orders-1, orders-3: 200 MiB free on /.",
      ],
    );
    deepEqual([warnings(), stack.fleet.done, stack.outs.status], [[swaps("orders-1", "orders-3")], [], "failed"]);
    delete stack.fleet.machines["orders-1"];
    delete stack.fleet.machines["orders-3"];
    await stack.up(three);
    equal(stack.outs.status, "ready");
  });

  it("prints warnings before the first step, and continues", async () => {
    stack.fleet.machines["orders-2"] = { SwapTotal: "2097152" };
    await stack.up(three);
    deepEqual([warnings(), stack.outs.status], [[swaps("orders-2")], "ready"]);
    ok(
      stack.said.indexOf(swaps("orders-2")) < stack.said.findIndex((line) => line.startsWith("step 1/")),
      stack.said.join("\n"),
    );
  });

  it("does not run during a preview or a refresh", async () => {
    await stack.preview(three);
    await stack.up(three);
    stack.fleet.inspected.length = 0;
    await stack.preview(five);
    await stack.refresh();
    deepEqual(stack.fleet.inspected, []);
  });

  it("compares a volume with the requested size", async () => {
    stack.fleet.machines["orders-2"] = { volume: "5368709120 0" };
    deepEqual(
      (await failure(three)).map((reason) => reason.replace(/ Way forward.*/, "")),
      [
        "refused: cannot use a data volume that is smaller than `volume.size`. Seen: orders-2: 5120 MiB instead of 10240 MiB.",
      ],
    );
  });

  it("warns of a host that it cannot inspect, and continues", async () => {
    stack.fleet.machines["orders-2"] = new Proxy(
      {},
      {
        ownKeys: () => {
          throw new Error("no route");
        },
      },
    );
    await stack.up(three);
    deepEqual(
      [warnings(), stack.outs.status],
      [["warning: cannot run the preflight checks on orders-2: no route"], "ready"],
    );
  });

  it("only warns once package installation has begun on a member", async () => {
    stack.fleet.beforeStep = (step) => {
      if (step === "install") throw new Error("no mirror");
    };
    await rejects(stack.up(three), /install orders-1: no mirror/);
    stack.fleet.beforeStep = () => undefined;
    for (const name of members) stack.fleet.machines[name] = { ...full, begun: "/usr/local/lib/datastores/may-start" };
    await stack.up(three);
    equal(stack.outs.status, "ready");
    equal(warnings().length, 2);
  });

  describe("of a running cluster", () => {
    beforeEach(async () => {
      await stack.up(three);
      stack.fleet.inspected.length = 0;
    });

    it("warns about running members, and refuses unsuitable new hosts", async () => {
      for (const name of everyone) stack.fleet.machines[name] = full;
      deepEqual(
        (await failure(five)).map((reason) => reason.replace(/ Way forward.*/, "")),
        ["refused: must have 700 MiB free on the root file system. Seen: orders-4, orders-5: 200 MiB free on /."],
      );
      deepEqual(
        warnings().map((line) => line.replace(/ Way forward.*/, "")),
        [
          "warning: must have 500 MiB free on the root file system. Seen: orders-1, orders-2, orders-3: 200 MiB free on /.",
          swaps(...everyone).replace(/ Way forward.*/, ""),
        ],
      );
      deepEqual(stack.fleet.inspected.sort(), everyone);
    });

    it("does not block a scale-out because of findings on running members", async () => {
      for (const name of members)
        stack.fleet.machines[name] = { ...full, xfs: "no", apt: "", state: "stopping", readonly: "/etc" };
      await stack.up(five);
      equal(stack.outs.status, "ready");
    });

    it("inspects no host during a scale-in or when members rejoin", async () => {
      await stack.up(five);
      stack.fleet.inspected.length = 0;
      await stack.up(three);
      stack.fleet.seen = { ...stack.fleet.seen, "orders-2": sight("whole:9", 3) };
      await stack.refresh();
      await stack.up(three);
      deepEqual(stack.fleet.inspected, []);
    });

    it("only warns about a new server with existing data", async () => {
      const replaced = {
        ...three,
        members: three.members.map((each) => (each.name === "orders-2" ? { ...each, server: "another" } : each)),
      };
      stack.fleet.seen = {
        ...all(members, "synced/2"),
        "orders-2": sight("whole:9,uninstalled,unmounted,unconfigured", 3),
      };
      stack.fleet.machines["orders-2"] = full;
      await stack.up(replaced);
      deepEqual([stack.outs.status, warnings().length], ["ready", 2]);
    });

    it("inspects no host during a recovery, even if a server and its volume are new", async () => {
      stack.fleet.seen = { ...all(members, "whole:9"), "orders-3": sight("blank", 3) };
      stack.fleet.machines["orders-3"] = full;
      await stack.refresh();
      await stack.preview(three);
      const done = await stack.up(three);
      ok(done.includes("recover orders-1"), done.join());
      deepEqual(stack.fleet.inspected, []);
    });
  });
});
