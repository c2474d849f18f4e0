import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { inputsSchema } from "../../provider/document/inputs";
import * as lifecycle from "../../provider/lifecycle";
import { all, sight } from "./datastores/galera/model";
import { known, privateKey, rootPassword } from "../support/document";
import { Fleet } from "../support/fleet";
import { survivesTheWire } from "../support/wire";

interface Failure {
  id: string;
  reasons: string[];
  properties: Record<string, unknown>;
}

const members = known.members.map(({ name }) => name);
const seenAs = (word: string) => all(members, word);
const forecast = { "create 3 members": ["bootstrap orders-1"] };
const news = { ...known, plan: forecast, __provider: "the text" };
const pinned = Object.fromEntries(members.map((name) => [`server-of-${name}`, `SHA256:of-${name}`]));
const ready = {
  ...news,
  stateVersion: 1 as const,
  status: "ready" as const,
  known: known.members,
  seen: seenAs("synced"),
  unreached: [] as string[],
  pins: pinned,
};
const failed = { ...ready, status: "failed" as const, seen: {} };

describe("lifecycle", () => {
  let fleet: Fleet;
  beforeEach(() => {
    fleet = new Fleet(seenAs("blank"));
  });
  afterEach(() => fleet.end());
  const failure = async (call: Promise<unknown>): Promise<Failure> =>
    call.then(
      () => {
        throw new Error("it should have failed");
      },
      (error) => error as Failure,
    );

  it("create builds the cluster and returns the inputs, the observed state and the pinned host keys", async () => {
    const { id, outs } = await lifecycle.create(news);
    equal(id, "orders");
    const { stateVersion, status, known: alive, seen: observed, unreached, pins, flavors, images, ...rest } = outs!;
    deepEqual(rest, news);
    deepEqual(
      { stateVersion, status, alive, unreached, flavors, images },
      { stateVersion: 1, status: "ready", alive: known.members, unreached: [], flavors: {}, images: {} },
    );
    deepEqual(observed, seenAs("synced"));
    deepEqual(pins, pinned);
    equal(fleet.done.filter((act) => act.startsWith("bootstrap")).length, 1);
  });

  it("stores no volatile values, so a refresh shows no change while clients write", async () => {
    fleet.seen = seenAs("synced@A:50/3");
    const { outs } = await lifecycle.create(news);
    deepEqual(outs!.seen, seenAs("synced"));
    fleet.seen = seenAs("synced@A:51/3");
    deepEqual((await lifecycle.read("orders", outs as never)).props, outs);
  });

  describe("through a bastion", () => {
    const access = { ...known.access, bastion: { host: "gate.example.org", user: "jump" } };
    const place = "gate.example.org:22";

    it("pins the bastion's host key in the first run, and checks it in later runs and refreshes", async () => {
      const { outs } = await lifecycle.create({ ...news, access });
      deepEqual([outs!.pins, fleet.accepted.bastion], [{ ...pinned, [place]: "SHA256:of-bastion" }, undefined]);
      for (const run of [
        () => lifecycle.update("orders", outs as never, { ...news, access, forget: [] }),
        () => lifecycle.read("orders", outs as never),
      ]) {
        fleet.accepted.bastion = undefined;
        await run();
        deepEqual(fleet.accepted.bastion, ["SHA256:of-bastion"]);
      }
    });

    it("also pins the key in a failed run, and in a refresh of a state without it", async () => {
      fleet.beforeStep = () => {
        throw new Error("no donor");
      };
      deepEqual((await failure(lifecycle.create({ ...news, access }))).properties.pins, {
        ...pinned,
        [place]: "SHA256:of-bastion",
      });
      deepEqual((await lifecycle.read("orders", { ...ready, access })).props!.pins, {
        ...pinned,
        [place]: "SHA256:of-bastion",
      });
    });

    it("pins the key of a different bastion, and drops the previous pin", async () => {
      fleet.seen = seenAs("synced");
      const before = { ...ready, pins: { ...pinned, [place]: "SHA256:of-another" } };
      const { outs } = await lifecycle.update("orders", before, {
        ...news,
        access: { ...access, bastion: { ...access.bastion, port: 2222 } },
        forget: [],
      });
      deepEqual(outs!.pins, { ...pinned, "gate.example.org:2222": "SHA256:of-bastion" });
    });
  });

  it("create observes first, and changes nothing on a running cluster", async () => {
    fleet.seen = seenAs("synced");
    equal((await lifecycle.create(news)).outs!.status, "ready");
    deepEqual(fleet.done, []);
  });

  it("dials each guest once in a run", async () => {
    await lifecycle.create(news);
    deepEqual([...fleet.dialled].sort(), members);
  });

  it("returns only serializable values", async () => {
    survivesTheWire((await lifecycle.create({ ...news, access: { ...known.access, bastion: undefined } })).outs!);
    survivesTheWire(
      (await lifecycle.update("orders", ready, { ...news, deletionProtection: undefined as never })).outs!,
    );
    survivesTheWire((await lifecycle.read("orders", ready)).props!);
  });

  it("a failed create keeps the resource: id, properties with __provider and status, and reasons", async () => {
    fleet.beforeStep = (step, name) => {
      if (step === "join" && name === "orders-2") throw new Error("no donor");
    };
    const { id, reasons, properties } = await failure(lifecycle.create(news));
    equal(id, "orders");
    deepEqual(reasons, ["join orders-2: no donor"]);
    deepEqual([properties.__provider, properties.status, properties.known], ["the text", "failed", known.members]);
    deepEqual((properties as { failure?: string[] }).failure, reasons);
    deepEqual(properties.pins, pinned);
    deepEqual(inputsSchema.safeParse(properties).error, undefined);
    survivesTheWire(properties);
  });

  it("the update after a failed create resumes without a second bootstrap, and ends ready", async () => {
    fleet.beforeStep = (step) => {
      if (step === "join") throw new Error("no donor");
    };
    const { properties } = await failure(lifecycle.create(news));
    fleet.beforeStep = () => undefined;
    const { outs } = await lifecycle.update("orders", properties as never, news);
    equal(outs!.status, "ready");
    deepEqual(
      fleet.done.filter((act) => act.startsWith("bootstrap")),
      ["bootstrap orders-1"],
    );
  });

  it("a failed run stores the last observed state for the next preview", async () => {
    fleet.beforeStep = (step, name) => {
      if (step === "join" && name === "orders-3") throw new Error("no donor");
    };
    deepEqual((await failure(lifecycle.create(news))).properties.seen, fleet.seen);
  });

  it("an update repairs the drift that a refresh found, even with unchanged inputs", async () => {
    fleet.seen = { ...all(members, "synced/2"), "orders-3": sight("whole:95", 3) };
    const { props } = await lifecycle.read("orders", ready);
    deepEqual(await lifecycle.diff("orders", props as never, news), { changes: true });
    await lifecycle.update("orders", props as never, news);
    deepEqual(fleet.done, ["join orders-3", ...members.map((name) => `verify ${name}`)]);
  });

  it("the plan of an earlier change approves no step of a later update", async () => {
    fleet.seen = seenAs("blank");
    const { reasons } = await failure(lifecycle.update("orders", ready, news));
    ok(reasons[0]!.startsWith("refused: cannot run steps that the preview did not list"), reasons[0]);
    deepEqual(fleet.done, []);
  });

  it("unreachable guests are all named, with the way forward, and nothing is changed", async () => {
    fleet.unreachable.add("orders-1").add("orders-3");
    const { id, reasons, properties } = await failure(lifecycle.create(news));
    equal(id, "orders");
    equal(reasons.length, 1);
    for (const part of [
      "refused: cannot change the cluster while the state of a member or its volume is unknown",
      "orders-1 is unreachable",
      "orders-3 is unreachable",
      "Way forward: ",
    ])
      ok(reasons[0]!.includes(part), reasons[0]);
    deepEqual([properties.__provider, properties.status], ["the text", "failed"]);
    deepEqual(fleet.done, []);
  });

  it("refuses a recovery that the preview did not list, and performs it after a refresh", async () => {
    fleet.seen = { ...seenAs("whole:81"), "orders-2": sight("whole:95", 3) };
    const { reasons, properties } = await failure(lifecycle.update("orders", ready, news));
    ok(
      reasons[0]!.includes("the members now need [recover orders-2; ") && reasons[0]!.includes("pulumi refresh"),
      reasons[0],
    );
    deepEqual(fleet.done, []);
    fleet.printed.length = 0;
    const { props } = await lifecycle.read("orders", properties as never);
    deepEqual(await lifecycle.diff("orders", props as never, news), { changes: true });
    deepEqual(
      fleet.printed.slice(1),
      ["recover orders-2", "join orders-1", "join orders-3", "verify orders-1 orders-2 orders-3"].map(
        (line) => `[orders] ${line}`,
      ),
    );
    equal((await lifecycle.update("orders", props as never, news)).outs!.status, "ready");
  });

  it("stops partitioned members and recovers from the newest data, without naming the member in the preview", async () => {
    fleet.seen = seenAs("split");
    fleet.beforeStep = (step, name) => {
      if (step === "recover") equal(name, "orders-1");
    };
    const { props } = await lifecycle.read("orders", ready);
    await lifecycle.diff("orders", props as never, news);
    deepEqual(fleet.printed, ["[orders] stop orders-1 orders-2 orders-3", "[orders] recover"]);
    equal((await lifecycle.update("orders", props as never, news)).outs!.status, "ready");
    deepEqual(fleet.done.slice(0, 4), ["stop orders-1", "stop orders-2", "stop orders-3", "recover orders-1"]);
  });

  it("a failed update stores the observed state, which approves the steps of the next run", async () => {
    fleet.seen = seenAs("whole:95");
    const { properties } = await failure(lifecycle.update("orders", ready, news));
    equal((await lifecycle.update("orders", properties as never, news)).outs!.status, "ready");
    deepEqual(
      fleet.done.filter((act) => act.startsWith("recover")),
      ["recover orders-1"],
    );
  });

  it("after a failed update, the preview assumes that an unreached member may lack the change", async () => {
    const settings = (performance_schema: string) => ({
      ...news,
      options: { vendor: "mariadb", configuration: { performance_schema } },
    });
    const waits = seenAs("synced,old,unconfigured");
    fleet.seen = waits;
    fleet.beforeStep = (step) => {
      if (step !== "restart") return;
      fleet.seen = { ...fleet.seen, "orders-2": { is: "unreachable", why: "the connection was lost" } };
      throw new Error("the connection was lost");
    };
    const { properties } = await failure(
      lifecycle.update("orders", { ...ready, ...settings("OFF") } as never, settings("ON")),
    );
    deepEqual(properties.unreached, ["orders-2"]);
    for (const next of [settings("ON"), settings("OFF")]) {
      fleet.printed.length = 0;
      await lifecycle.diff("orders", properties as never, next as never);
      for (const name of members) ok(fleet.printed.includes(`[orders] restart ${name}`), fleet.printed.join("\n"));
    }
    fleet.beforeStep = () => undefined;
    fleet.seen = waits;
    const { outs } = await lifecycle.update("orders", properties as never, settings("ON"));
    deepEqual(
      [outs!.status, fleet.done.filter((line) => line.startsWith("restart")).sort()],
      ["ready", members.map((name) => `restart ${name}`)],
    );
  });

  describe("the preview after a run that failed to configure any member", () => {
    const settings = (configuration: Record<string, string>) => ({
      ...news,
      options: { vendor: "mariadb" as const, configuration },
    });
    const [former, wanted] = [
      settings({ max_connections: "500" }),
      settings({ max_connections: "500", no_such_option: "1" }),
    ];
    const steps = async (olds: object, next: object) => {
      fleet.printed.length = 0;
      const { changes } = await lifecycle.diff("orders", olds as never, next as never);
      return { changes, printed: [...fleet.printed] };
    };
    const ended = `[orders] the last run failed: ${members.map((name) => `configure ${name}: no such option`).join("; ")}; this run continues from the observed state`;
    let refused: Record<string, unknown>;
    beforeEach(async () => {
      fleet.seen = seenAs("synced");
      for (const name of members) fleet.options[name] = former.options;
      fleet.beforeStep = (step) => {
        if (step === "configure") throw new Error("no such option");
      };
      refused = (await failure(lifecycle.update("orders", { ...ready, ...former }, wanted))).properties;
    });

    it("reverts nothing when the settings are reverted", async () => {
      deepEqual(await steps(refused, former), { changes: true, printed: [ended] });
      equal((await lifecycle.update("orders", refused as never, former)).outs!.status, "ready");
      deepEqual(fleet.done, []);
    });

    it("shows the failure and the same steps while the settings are still desired", async () => {
      deepEqual((await steps(refused, wanted)).printed, [
        ended,
        ...(await steps({ ...ready, ...former }, wanted)).printed,
      ]);
    });

    it("reverts the settings on all members if one of them received them", async () => {
      fleet.beforeStep = (step, name) => {
        if (step === "configure" && name !== "orders-1") throw new Error("no such option");
      };
      const { properties } = await failure(lifecycle.update("orders", { ...ready, ...former }, wanted));
      deepEqual(
        (await steps(properties, former)).printed.slice(1),
        [
          "configure orders-1 orders-2 orders-3 (no_such_option at a restart)",
          ...members.map((name) => `restart ${name}`),
          `verify ${members.join(" ")}`,
        ].map((line) => `[orders] ${line}`),
      );
    });
  });

  it("changing only deletionProtection touches no guest and keeps the stored state", async () => {
    fleet.unreachable.add("orders-1");
    const { outs } = await lifecycle.update("orders", ready, { ...news, deletionProtection: false });
    deepEqual(fleet.dialled, []);
    deepEqual(outs, { ...ready, deletionProtection: false });
    await lifecycle.remove("orders", outs as never);
  });

  it("stores a rotated key in the outputs, because refresh and delete read those", async () => {
    const rotated = { ...news.access, privateKey: `${privateKey}rotated` };
    deepEqual((await lifecycle.update("orders", ready, { ...news, access: rotated })).outs!.access, rotated);
    deepEqual(fleet.dialled, []);
  });

  it("drops a removed argument from the outputs without contacting a guest", async () => {
    const { outs } = await lifecycle.update("orders", { ...ready, rollout: { canary: true } }, news);
    deepEqual([outs, fleet.dialled], [ready, []]);
  });

  it("shows no secret in the output or in a failure", async () => {
    fleet.beforeStep = (step) => {
      if (step === "verify") throw new Error("no agreement");
    };
    const former = "f0rmer-pass-w0rd";
    const { reasons } = await failure(lifecycle.create({ ...news, formerPasswords: [former] }));
    const said = [...fleet.printed, ...reasons].join("\n");
    for (const secret of [rootPassword, former, privateKey, known.authority.key]) ok(!said.includes(secret));
    ok(fleet.printed.length > 0 && fleet.printed.every((line) => line.startsWith("[orders")), said);
  });

  it("refuses to delete a protected cluster, and explains how to proceed", async () => {
    await rejects(
      lifecycle.remove("orders", ready),
      /cannot delete orders, because it is protected from deletion\. Set deletionProtection to false, run `pulumi up`, then destroy/,
    );
    await rejects(lifecycle.remove("orders", failed), /protected/);
  });

  it("delete needs no guest", async () => {
    members.forEach((name) => fleet.unreachable.add(name));
    await lifecycle.remove("orders", { ...failed, deletionProtection: false });
    deepEqual(fleet.dialled, []);
  });

  it("lists the kept volumes of removed members, with the command that deletes them", async () => {
    const orders4 = {
      name: "orders-4",
      address: "198.18.0.14",
      server: "server-of-orders-4",
      volume: "volume-of-orders-4",
    };
    fleet.seen["orders-4"] = sight("synced", 4);
    await lifecycle.update(
      "orders",
      { ...ready, members: [...ready.members, orders4], known: [...ready.known, orders4] },
      news,
    );
    const told = () => fleet.printed.splice(0).filter((line) => line.includes("volume"));
    deepEqual(told(), [
      "[orders] the data volumes of orders-4 are kept, unless `volume.keep` is false. To delete them permanently, run: openstack volume delete volume-of-orders-4",
    ]);
    await lifecycle.remove("orders", { ...ready, deletionProtection: false });
    deepEqual(told(), [
      `[orders] the data volumes of ${members.join(", ")} are kept, unless \`volume.keep\` is false. To delete them permanently, run: openstack volume delete ${ready.known.map(({ volume }) => volume).join(" ")}`,
    ]);
  });

  describe("read", () => {
    it("lets a refusal fail the next preview, but not the diff that belongs to the refresh", async () => {
      fleet.seen = seenAs("emptied");
      const { props } = await lifecycle.read("orders", ready);
      deepEqual(await lifecycle.diff("orders", props as never, news), { changes: true });
      ok(
        fleet.printed.some((line) => line.startsWith("[orders] refused: ")),
        fleet.printed.join(),
      );
      await rejects(lifecycle.diff("orders", props as never, news), /data has disappeared.*run `pulumi refresh`/s);
    });

    it("stores the observed state, and reports a cluster with a member down as degraded", async () => {
      fleet.seen = { ...seenAs("synced/2"), "orders-3": all(["x"], "whole:95").x! };
      deepEqual(await lifecycle.read("orders", ready), {
        id: "orders",
        props: { ...ready, status: "degraded", seen: fleet.seen },
      });
      deepEqual(fleet.done, []);
    });

    it("keeps the last observed state of a member that it cannot reach", async () => {
      fleet.seen = seenAs("synced/2");
      fleet.unreachable.add("orders-2");
      const { props } = await lifecycle.read("orders", ready);
      deepEqual(props!.seen, { ...seenAs("synced/2"), "orders-2": ready.seen["orders-2"] });
      equal(props!.status, "degraded");
    });

    it("never throws, whatever the state holds, and never says that the cluster is gone", async () => {
      members.forEach((name) => fleet.unreachable.add(name));
      for (const state of [
        ready,
        { ...ready, options: { vendor: "gone" } },
        { ...ready, datastore: "gone" },
        { ...ready, members: [] },
        {},
        { ...ready, access: { ...known.access, hostKeys: { "orders-1": "no key" } } },
      ])
        equal((await lifecycle.read("orders", state as never)).id, "orders");
    });
  });
});
