import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { findPendingServerChanges, storedFlavorsAndImages, ServerUpdater } from "../../provider/cloud/serverUpdater";
import type { Outputs } from "../../provider/document/inputs";
import { hostKeyFingerprintsOf } from "../../provider/guest/ssh";
import { create, diff, update } from "../../provider/lifecycle";
import { noServerChanges } from "../../provider/planning/spec";
import { withFakeNova } from "../support/access";
import { fast, shortPauses } from "../support/clock";
import { member } from "../support/cluster";
import { all, sight } from "../provider/datastores/galera/model";
import { known } from "../support/document";
import { Fleet } from "../support/fleet";
import { keysOf } from "../support/nova";

const names = known.members.map(({ name }) => name);
const large = { ...known, servers: { ...known.servers, flavor: "large" }, plan: { "flavor to large": [] } };
const stored = (document: object = known, observed = all(names, "synced")) => ({
  ...known,
  ...document,
  stateVersion: 1 as const,
  status: "ready" as const,
  known: known.members,
  seen: observed,
  unreached: [] as string[],
  pins: {},
});

describe("flavors", () => {
  const small = { flavor: "small", memberOverrides: { "orders-2": { flavor: "medium" } } };

  it("come from the stored record or else the arguments, and are unknown for a new server", () => {
    const olds = { known: known.members, servers: small };
    deepEqual(storedFlavorsAndImages(known.members, olds).flavors, {
      "orders-1": "small",
      "orders-2": "medium",
      "orders-3": "small",
    });
    deepEqual(
      storedFlavorsAndImages([known.members[0]!, { ...known.members[1]!, server: "another" }, member("orders-4")], {
        ...olds,
        flavors: { "orders-1": "large" },
      }).flavors,
      { "orders-1": "large" },
    );
    deepEqual(storedFlavorsAndImages(known.members), { flavors: {}, images: {} });
  });

  it("are pending where the recorded flavor differs from the desired one", () =>
    deepEqual(
      findPendingServerChanges(names, { flavors: { "orders-1": "small", "orders-2": "small" }, images: {} }, small)
        .resize,
      {
        "orders-2": "medium",
      },
    ));

  it("are not read from Nova if the recorded flavor is the desired one", async () =>
    deepEqual(
      await new ServerUpdater(
        known.members,
        small,
        storedFlavorsAndImages(known.members, { known: known.members, servers: small }),
        () => Promise.reject(new Error("asked")),
      ).pending(),
      noServerChanges,
    ));

  it("are assumed correct for new servers without Nova, but a pending change is refused", async () => {
    deepEqual(
      await new ServerUpdater(known.members, small, { flavors: {}, images: {} }, async () => undefined).pending(),
      noServerChanges,
    );
    await rejects(
      new ServerUpdater(
        known.members,
        small,
        { flavors: { "orders-3": "large" }, images: {} },
        async () => undefined,
      ).pending(),
      {
        name: "Refused",
        message:
          /cannot change a server's flavor, image or key without access to Nova. Seen: no OpenStack credentials were found, and such a change is pending for orders-3. Way forward: provide OpenStack credentials/,
      },
    );
  });
});

describe("a resize", function () {
  this.timeout(20_000);
  const nova = withFakeNova();
  shortPauses();

  let fleet: Fleet;
  beforeEach(() => {
    fleet = new Fleet(all(names, "synced"));
    nova.flavors["flavor-0"] = "m1.small";
    nova.full = false;
    nova.asked.length = 0;
    for (const { server } of known.members)
      nova.servers[server] = { status: "ACTIVE", task: null, flavor: "m1.small", image: "image-12" };
  });
  afterEach(() => fleet.end());
  const flavors = () => known.members.map(({ server }) => nova.servers[server]!.flavor);

  it("runs as previewed on one server at a time, reconnects and retakes each lease, and leaves no diff", async () => {
    const before = stored();
    await diff("orders", before as never, large as never);
    deepEqual(
      fleet.printed.map((line) => line.replace("[orders] ", "")),
      [...names.map((name) => `resize ${name} (large)`), "verify orders-1 orders-2 orders-3"],
    );
    const { outs } = await update("orders", before as never, large as never);
    deepEqual(
      [fleet.done.filter((line) => !line.startsWith("verify")), flavors()],
      [names.map((name) => `resize ${name}`), ["large", "large", "large"]],
    );
    deepEqual(outs!.flavors, Object.fromEntries(names.map((name) => [name, "large"])));
    for (const name of names) {
      equal(fleet.dialled.filter((each) => each === name).length, 2, name);
      ok(fleet.leases.filter((each) => each.startsWith(`${name}:`)).length >= 2, name);
      deepEqual(fleet.accepted[name], [`SHA256:of-${name}`]);
    }
    fleet.printed.length = 0;
    deepEqual([await diff("orders", outs as never, large as never), fleet.printed], [{}, []]);
  });

  it("fails if no host has capacity, and can then be resumed or reverted", async () => {
    nova.full = true;
    const failed = await update("orders", stored() as never, large as never).then(
      () => undefined,
      (error: { reasons: string[]; properties: object }) => error,
    );
    match(failed!.reasons[0]!, /^resize orders-1: Nova failed to resize the server to large/);
    deepEqual(
      (failed!.properties as { flavors: object }).flavors,
      Object.fromEntries(names.map((name) => [name, "m1.small"])),
    );
    fleet.printed.length = 0;
    await diff("orders", failed!.properties as never, large as never);
    ok(fleet.printed.includes("[orders] resize orders-1 (large)"), fleet.printed.join("\n"));
    fleet.printed.length = 0;
    await diff("orders", failed!.properties as never, known as never);
    ok(!fleet.printed.some((line) => line.startsWith("[orders] resize")), fleet.printed.join("\n"));
  });

  it("to a flavor with a smaller disk is refused before a database is stopped", async () => {
    nova.disks.large = 5;
    try {
      await rejects(update("orders", stored() as never, large as never), {
        message:
          /cannot resize a server to a flavor with a smaller disk. Seen: the current flavor m1\.small has 10 GiB, and large has 5 GiB/,
      });
      deepEqual([fleet.done, flavors()], [[], ["m1.small", "m1.small", "m1.small"]]);
    } finally {
      delete nova.disks.large;
    }
  });

  it("skips a server that Nova resized before the run was interrupted", async () => {
    nova.servers[known.members[0]!.server]!.flavor = "large";
    await update("orders", stored() as never, large as never);
    deepEqual(
      fleet.done.filter((line) => line.startsWith("resize")),
      ["resize orders-2", "resize orders-3"],
    );
  });

  it("precedes the installation on servers that a first run created with a different flavor", async () => {
    fleet.seen = Object.fromEntries(names.map((name) => [name, sight("blank", 3)]));
    await create({ ...large, plan: { "create 3 members": ["bootstrap orders-1"] } });
    deepEqual(
      [fleet.done.slice(0, 4), flavors()],
      [
        [...names.map((name) => `resize ${name}`), "install orders-1"],
        ["large", "large", "large"],
      ],
    );
  });

  it("changes only the canary first, and the other members in the next run", async () => {
    const canary = { ...large, rollout: { canary: true } };
    const { outs } = await update("orders", stored() as never, canary as never);
    deepEqual(flavors(), ["m1.small", "m1.small", "large"]);
    fleet.printed.length = 0;
    deepEqual(await diff("orders", outs as never, canary as never), { changes: true });
    deepEqual(
      fleet.printed.map((line) => line.replace("[orders] ", "")),
      ["resize orders-1 (large)", "resize orders-2 (large)", "verify orders-1 orders-2 orders-3"],
    );
    await update("orders", outs as never, canary as never);
    deepEqual(flavors(), ["large", "large", "large"]);
  });

  it("and a rebuild of the same server share one outage, with a pause only between members", () =>
    fast(async () => {
      await update(
        "orders",
        stored() as never,
        {
          ...known,
          rollout: { pauseSeconds: 3600 },
          servers: { ...known.servers, image: "debian-13", flavor: "large" },
        } as never,
      );
      const told = fleet.printed.flatMap(
        (line) => /pausing for \d+ s|(?:rebuild|resize|join) orders-\d(?=.*done in)/.exec(line)?.[0] ?? [],
      );
      const [first, ...others] = names.map((name) => [`rebuild ${name}`, `resize ${name}`, `join ${name}`]);
      deepEqual(told, [first, ...others.map((acts) => ["pausing for 3600 s", ...acts])].flat());
    }));

  describe("or a rebuild", () => {
    const another = { ...known, servers: { ...known.servers, image: "debian-13" } };
    const images = () => known.members.map(({ server }) => nova.servers[server]!.image);
    const gone = (name: string) => [
      `rebuild ${name} (debian-13)`,
      `install ${name}`,
      `mount ${name}`,
      `configure ${name}`,
      `join ${name}`,
    ];
    afterEach(() => {
      nova.talks = true;
    });

    it("runs as previewed on one server at a time, and trusts the host keys from each console", async () => {
      const before = stored();
      await diff("orders", before as never, another as never);
      deepEqual(
        fleet.printed.map((line) => line.replace("[orders] ", "")),
        [...names.flatMap(gone), "verify orders-1 orders-2 orders-3"],
      );
      const { outs } = await update("orders", before as never, another as never);
      deepEqual(
        [fleet.done.filter((line) => line.startsWith("rebuild")), images()],
        [names.map((name) => `rebuild ${name}`), ["image-13", "image-13", "image-13"]],
      );
      deepEqual(outs!.images, Object.fromEntries(names.map((name) => [name, "debian-13"])));
      for (const name of names) equal(fleet.accepted[name]!.length, 2, "one of the two that its console told");
      fleet.printed.length = 0;
      deepEqual([await diff("orders", outs as never, another as never), fleet.printed], [{}, []]);
    });

    for (const code of [404, 409, 501])
      it(`trusts the first host key if the console request returns ${code}`, async () => {
        nova.noConsole = code;
        try {
          await update("orders", stored() as never, another as never);
        } finally {
          delete nova.noConsole;
        }
        deepEqual(images(), ["image-13", "image-13", "image-13"]);
        equal(fleet.accepted["orders-1"], undefined);
      });

    it("reads the new host keys from the console if it was interrupted before storing them", async () => {
      const [first] = known.members;
      Object.assign(nova.servers[first!.server]!, { image: "image-13", console: keysOf(7) });
      fleet.hostKeys["orders-1"] = hostKeyFingerprintsOf(keysOf(7), "console")[0]!;
      fleet.seen = { ...all(names, "synced/2"), "orders-1": sight("whole:2,uninstalled,unmounted,unconfigured", 3) };
      await update("orders", { ...stored(), pins: { [first!.server]: "SHA256:former" } } as never, another as never);
      deepEqual(
        fleet.done.filter((line) => line.startsWith("rebuild")),
        ["rebuild orders-2", "rebuild orders-3"],
      );
      ok(!fleet.accepted["orders-1"]!.includes("SHA256:former"));
    });
  });

  describe("or a rebuild that Nova continues after it stopped responding", () => {
    /** Returns the state stored by a run that lost contact with Nova after the action began. */
    const failed = async (act: string, wanted: object) => {
      const begun = setInterval(() => {
        nova.closed ||= nova.asked.includes(act);
      }, 1);
      const error = await update(
        "orders",
        { ...stored(), pins: { [first.server]: "SHA256:former" } } as never,
        wanted as never,
      ).then(
        () => undefined,
        (error: { properties: Outputs }) => error,
      );
      clearInterval(begun);
      nova.closed = false;
      fleet.done.length = 0;
      return error!.properties;
    };
    const first = known.members[0]!;

    it("is undone when the flavor is reverted", async () => {
      const olds = await failed("resize", large);
      Object.assign(nova.servers[first.server]!, { status: "VERIFY_RESIZE", task: null, flavor: "large" });
      fleet.seen = { ...all(names, "synced/2"), "orders-1": sight("whole:2", 3) };
      await diff("orders", olds, known);
      ok(fleet.printed.includes("[orders] resize orders-1 (m1.small)"), fleet.printed.join("\n"));
      const { outs } = await update("orders", olds, known);
      deepEqual(
        [nova.servers[first.server]!.status, flavors(), (outs as Outputs).flavors!["orders-1"]],
        ["ACTIVE", ["m1.small", "m1.small", "m1.small"], "m1.small"],
      );
    });

    it("is undone when the image is reverted, using the host keys from the console", async () => {
      const olds = await failed("rebuild", { ...known, servers: { ...known.servers, image: "debian-13" } });
      Object.assign(nova.servers[first.server]!, {
        status: "ACTIVE",
        task: null,
        image: "image-13",
        console: keysOf(7),
      });
      fleet.seen = { ...all(names, "synced/2"), "orders-1": sight("whole:2,uninstalled,unmounted,unconfigured", 3) };
      await update("orders", olds, known);
      deepEqual(fleet.done.slice(0, 2), ["rebuild orders-1", "install orders-1"]);
      deepEqual(
        [nova.servers[first.server]!.image, fleet.accepted["orders-1"]!.includes("SHA256:former")],
        ["image-12", false],
      );
    });
  });
});
