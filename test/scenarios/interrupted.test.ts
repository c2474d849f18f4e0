import { deepEqual, doesNotMatch, equal, match, notEqual, ok, rejects } from "node:assert/strict";
import { runtime } from "@pulumi/pulumi";
import { galera } from "../../provider/datastores/galera";
import type { Status } from "../../provider/datastores/galera/status";
import { optionsWithDefaults } from "../../provider/document/inputs";
import { stateAfterInterruptedRuns, pickJournaledArguments } from "../../provider/document/journal";
import * as lifecycle from "../../provider/lifecycle";
import { member } from "../support/cluster";
import { of, privateKey } from "../support/document";
import { JournaledStack } from "../support/journaled";

const [three, four, five] = [of(1, 2, 3), of(1, 2, 3, 4), of(1, 2, 3, 4, 5)];
const names = (program: typeof three) => program.members.map(({ name }) => name);
const guarded = /cannot delete the server and volume of orders-4/;

describe("a killed run", () => {
  let stack: JournaledStack;
  const running = () => Object.keys(stack.fleet.seen).filter((name) => stack.fleet.seen[name]!.is === "up");
  const leaves = (done: string[]) => done.filter((step) => step.startsWith("leave"));
  const hasConverged = async (program: typeof three) => {
    deepEqual([running(), stack.servers, stack.outs!.status], [names(program), names(program), "ready"]);
    deepEqual(await stack.preview(program), []);
  };
  beforeEach(() => {
    stack = new JournaledStack();
  });
  afterEach(() => stack.fleet.end());

  describe("that added members", () => {
    beforeEach(async () => {
      await stack.up(three);
      await stack.killBefore("verify orders-1", five);
    });

    for (const isStateReadable of [true, false])
      it(`is reverted by taking them out first, ${isStateReadable ? "with" : "without"} the last state`, async () => {
        stack.isStateReadable = isStateReadable;
        const [title, warning, ...plan] = await stack.preview(three);
        equal(title, "members 5 to 3");
        match(warning!, /^the last run was interrupted/);
        deepEqual(leaves(plan), ["leave orders-5", "leave orders-4"]);
        deepEqual(leaves(await stack.up(three)), ["leave orders-5", "leave orders-4"]);
        await hasConverged(three);
      });

    it("is finished by the same program", async () => {
      match((await stack.preview(five))[1]!, /^the last run was interrupted/);
      deepEqual(leaves(await stack.up(five)), []);
      await hasConverged(five);
    });

    it("is followed by a third program", async () => {
      deepEqual(leaves(await stack.up(four)), ["leave orders-5"]);
      await hasConverged(four);
    });

    it("is reverted after a refresh, which sees more members than it knows", async () => {
      await stack.refresh();
      await stack.up(three);
      await hasConverged(three);
    });

    it("is reverted although the revert is killed too", async () => {
      await stack.killBefore("leave orders-4", three);
      deepEqual(leaves(await stack.up(three)), ["leave orders-4"]);
      await hasConverged(three);
    });

    it("keeps their servers while the revert fails, also with --continue-on-error", async () => {
      stack.fleet.unreachable.add("orders-2");
      for (let attempt = 0; attempt < 2; attempt++) await rejects(stack.up(three, { continueOnError: true }), guarded);
      deepEqual(stack.servers, names(five));
      stack.fleet.unreachable.clear();
      await stack.up(three);
      await hasConverged(three);
    });

    it("keeps their servers during maintenance, and takes them out when it ends", async () => {
      for (let attempt = 0; attempt < 2; attempt++) await rejects(stack.up({ ...three, maintenance: true }), guarded);
      deepEqual(running(), names(five));
      await stack.up(three);
      await hasConverged(three);
    });

    it("observes the members even if the revert otherwise changes only deletionProtection", async () => {
      const unprotected = { ...three, deletionProtection: false };
      await stack.up(unprotected);
      await hasConverged(unprotected);
    });

    it("refuses to update the cluster while --target leaves out the journal", async () => {
      const { failures } = await lifecycle.check(stack.inputs, { ...three, journal: stack.journal });
      match(failures![0]!.reason, /cannot change orders without its Journal.*--target '\*\*:Journal::orders'/);
      await rejects(stack.deleteServers(three), guarded);
    });

    it("is forgotten by the journal with the change after the revert", async () => {
      await stack.up(three);
      await stack.up(four);
      deepEqual([stack.journal!.earlier, stack.inputs!.unfinished], [[], undefined]);
      await hasConverged(four);
    });
  });

  it("that created the cluster is followed by a program with fewer members", async () => {
    await stack.killBefore("verify orders-1", five);
    deepEqual(leaves(await stack.up(three)), ["leave orders-5", "leave orders-4"]);
    await hasConverged(three);
  });

  it("leaves the certificate authorities that it created to the next run, and a dropped one is never reused", async () => {
    const authorityOf = async (program: object) =>
      (await stack.register(program as never))!.authority as { key: string; trusted: { key: string }[] };
    const created = await authorityOf(three);
    await stack.up(three);
    equal(stack.outs!.authority.key, created.key);

    const rotating = { ...three, authorities: ["1", "2"] };
    const added = await authorityOf(rotating);
    deepEqual([added.key, await authorityOf(rotating)], [created.key, added]);
    await stack.up(three);
    notEqual((await authorityOf(rotating)).trusted[0]!.key, added.trusted[0]!.key);
  });

  it("that removed a member is reverted by bringing it back", async () => {
    await stack.up(five);
    await stack.killBefore("leave orders-4", three);
    ok((await stack.up(five)).includes("join orders-5"));
    await hasConverged(five);
  });

  it("that stopped every member but one is reverted, and a killed retry of a failed run is noticed", async () => {
    await stack.up(three);
    await stack.killBefore("hold orders-3", { ...three, state: "stopped" });
    stack.fleet.unreachable.add("orders-3");
    await rejects(stack.up(three), /cannot change the cluster while the state of a member or its volume is unknown/);
    stack.fleet.unreachable.clear();
    await stack.killBefore("join orders-2", three);
    match((await stack.preview(three))[1]!, /^the last run was interrupted/);
    await stack.up(three);
    await hasConverged(three);
  });

  it("that changed the canary is finished for the canary alone, and the run after it changes the others", async () => {
    const configuration = { performance_schema: "ON" };
    const canary = { ...three, rollout: { canary: true }, options: { vendor: "mariadb", configuration } };
    const restarts = (done: string[]) => done.filter((step) => step.startsWith("restart"));
    await stack.up(three);
    for (const name of names(three))
      stack.fleet.options[name] = optionsWithDefaults(galera.options.schema, three.options);
    await stack.killBefore("restart orders-3", canary);
    Object.assign(stack.fleet.seen["orders-3"]!, { current: false });
    deepEqual(restarts(await stack.up(canary)), ["restart orders-3"]);
    for (const name of ["orders-1", "orders-2"]) Object.assign(stack.fleet.seen[name]!, { current: false });
    deepEqual(restarts(await stack.up(canary)), ["restart orders-1", "restart orders-2"]);
  });

  it("that had released its members leaves their servers to the next run", async () => {
    await stack.up(five);
    const inputs = (await stack.register(three))!;
    [stack.outs, stack.inputs] = [(await lifecycle.update("orders", stack.outs!, inputs)).outs as never, inputs];
    deepEqual(await stack.up(three), []);
    await hasConverged(three);
  });

  it("that had deleted a server but not its volume is reverted by moving the old data aside", async () => {
    await stack.up(four);
    await stack.up(three);
    stack.servers.push("orders-4");
    const data = { is: "whole", uuid: "another-cluster", seqno: 7, safeToBootstrap: false } as const;
    stack.fleet.seen["orders-4"] = {
      ...(galera.model.newServer as Status & { is: "down" }),
      data,
      hasHadData: true,
      left: true,
    };
    ok((await stack.up(four)).includes("clean orders-4"));
    await hasConverged(four);
  });

  it("leaves its secrets marked as secrets, and out of the cluster's outputs", async () => {
    await stack.up(three);
    await stack.killBefore("join orders-4", { ...four, rootPassword: "abandoned-password" });
    await stack.register(three);
    const withoutSecrets = (value: unknown) =>
      JSON.stringify(value, (_, part) => (part?.[runtime.specialSigKey] === runtime.specialSecretSig ? "" : part));
    const before = { resource: "orders", servers: {}, volumes: [] };
    const journal = await lifecycle.checkJournal(stack.journal, { cluster: "galera/orders", document: three, before });
    const cluster = await lifecycle.check(stack.inputs, { ...three, journal: stack.journal });
    for (const inputs of [journal.inputs, { ...cluster.inputs, access: undefined }]) {
      match(JSON.stringify(inputs), /abandoned-password/);
      doesNotMatch(withoutSecrets(inputs), /abandoned-password|PRIVATE KEY/);
    }
    await stack.up(three);
    doesNotMatch(JSON.stringify(stack.outs), /abandoned-password/);
  });

  it("leaves its SSH key to be tried, and its flavors and images to be read from Nova", async () => {
    await stack.up(three);
    const servers = { ...three.servers, image: "debian-13", memberOverrides: { "orders-2": { flavor: "m1.large" } } };
    const run = pickJournaledArguments({ ...four, servers, access: { privateKey: `${privateKey}new` } });
    const { formerKeys, flavors, images, known } = stateAfterInterruptedRuns(stack.outs!, [run], three.members);
    deepEqual(formerKeys, [`${privateKey}new`]);
    deepEqual(flavors, { "orders-1": "m1.small", "orders-2": "", "orders-3": "m1.small", "orders-4": "m1.small" });
    deepEqual(Object.values(images!), ["", "", "", ""]);
    deepEqual(known.at(-1), member("orders-4"));
  });
});

describe("a member's guard", () => {
  const cluster = (name: string, deletionProtection: boolean) =>
    ({ ...three, owner: { ...three.owner, cluster: name }, known: [], deletionProtection }) as never;
  const removeGuard = (name: string) => lifecycle.removeGuard("", { cluster: `galera/${name}`, member: `${name}-1` });

  it("refuses in a run that skips the cluster", () => rejects(removeGuard("skipped"), /cannot delete the server/));

  it("refuses after the protected cluster has refused to be deleted", async () => {
    await rejects(lifecycle.remove("", cluster("protected", true)), /protected from deletion/);
    await lifecycle.removeJournal("", { cluster: "galera/protected" });
    await rejects(removeGuard("protected"), /cannot delete the server/);
  });

  it("gives way after the cluster was deleted", async () => {
    await rejects(removeGuard("destroyed"));
    await lifecycle.remove("", cluster("destroyed", false));
    await removeGuard("destroyed");
  });

  it("gives way after the journal of a cluster that was never stored was deleted", async () => {
    await rejects(removeGuard("unborn"));
    await lifecycle.removeJournal("", { cluster: "galera/unborn" });
    await removeGuard("unborn");
  });
});
