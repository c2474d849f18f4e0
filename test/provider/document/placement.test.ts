import { deepEqual, match, ok, rejects } from "node:assert/strict";
import { runtime } from "@pulumi/pulumi";
import { checkClusterInputs } from "../../../provider/preview/check";
import { redis } from "../../../provider/datastores/redis";
import { previewPlan } from "../../../provider/preview/previewPlan";
import {
  changedPlacementArguments,
  describeMisplacedMembers,
  type ObservedPlacement,
} from "../../../provider/document/placement";
import { known, of } from "../../support/document";
import { Fleet } from "../../support/fleet";
import { Stack } from "../../support/stack";
import { predictionsOf } from "../../support/predictions";

const at = (asked: ObservedPlacement["asked"], has: ObservedPlacement["has"]): ObservedPlacement => ({ asked, has });

describe("a move", () => {
  it("is pending for a member whose zone or volume type differs from the desired one", () =>
    deepEqual(
      describeMisplacedMembers({
        "orders-1": at({ zone: "az2" }, { zone: "az1", volumeType: "standard" }),
        "orders-2": at({ zone: "az2", volumeType: "fast" }, { zone: "az1", volumeType: "standard" }),
        "orders-3": at({ zone: "az2", volumeType: "fast" }, { zone: "az2", volumeType: "fast" }),
      }),
      { "orders-1": "zone az1 to az2", "orders-2": "zone az1 to az2, volume type standard to fast" },
    ));

  it("is not pending if no placement is set, a host is named, or a value is unknown", () =>
    deepEqual(
      describeMisplacedMembers({
        "orders-1": at({}, { zone: "az1", volumeType: "standard" }),
        "orders-2": at({ zone: "az1:host1" }, { zone: "az1" }),
        "orders-3": at(
          { zone: "az2", volumeType: "fast" },
          { zone: runtime.unknownValue, volumeType: runtime.unknownValue },
        ),
        "orders-4": at({ zone: runtime.unknownValue }, {}),
      }),
      {},
    ));

  it("is attributed to the changed arguments, ignoring the overrides of new members", () => {
    const was = { availabilityZones: ["az1"], memberOverrides: { "orders-2": { zone: "az3", flavor: "small" } } };
    deepEqual(
      changedPlacementArguments(
        was,
        { availabilityZones: ["az2"], volumeType: "fast", memberOverrides: { "orders-4": { zone: "az1" } } },
        ["orders-1", "orders-2"],
      ),
      ["availabilityZones", "volume.type", "memberOverrides.orders-2.zone"],
    );
    deepEqual(
      [
        changedPlacementArguments(was, was, ["orders-2"]),
        changedPlacementArguments(was, { ...was, availabilityZones: runtime.unknownValue }, []),
        changedPlacementArguments(was, runtime.unknownValue as never, []),
      ],
      [[], [], []],
    );
  });
});

describe("a change of zones", () => {
  let fleet: Fleet;
  beforeEach(() => {
    fleet = new Fleet({});
  });
  afterEach(() => fleet.end());
  const servers = { ...known.servers, availabilityZones: ["az2"] };
  const names = known.members.map(({ name }) => name);
  const places = (...there: string[]) =>
    Object.fromEntries(
      names.map((name) => [name, at({ zone: "az2" }, { zone: there.includes(name) ? "az2" : "az1" })]),
    );
  const reasons = async (olds: object, news: object) =>
    (await checkClusterInputs(olds as never, news as never)).failures!.map(({ reason }) => reason);

  it("is refused unless a member is replaced, and lists the members that still have to move", async () => {
    deepEqual(await reasons(known, { ...known, servers, places: places("orders-3") }), [
      "availabilityZones: cannot move members automatically, because they must be replaced one at a time: orders-1 (zone az1 to az2), orders-2 (zone az1 to az2). " +
        "Keep this change and add one member to `replace` per `pulumi up`, or revert the change",
    ]);
    deepEqual(fleet.printed, []);
    deepEqual(
      await reasons(known, {
        ...known,
        servers,
        replace: ["orders-1"],
        places: { ...places("orders-3"), "orders-1": at({ zone: "az2" }, { zone: runtime.unknownValue }) },
      }),
      [],
    );
    deepEqual(fleet.printed, [
      "[orders] orders-2 still has to move (zone az1 to az2): add one member to `replace` per `pulumi up`",
    ]);
  });

  it("is refused if `replace` only lists a member that was already replaced", async () =>
    match(
      (
        await reasons(
          { ...known, replace: ["orders-1"] },
          { ...known, servers, replace: ["orders-1"], places: places() },
        )
      )[0]!,
      /^availabilityZones: cannot move members automatically/,
    ));

  it("lists the remaining members in each later preview, and lets them move in any order", async () => {
    const olds = { ...known, servers, replace: ["orders-1"] };
    deepEqual([await reasons(olds, { ...olds, places: places("orders-1") }), fleet.printed.length], [[], 2]);
    deepEqual(await reasons(olds, { ...olds, replace: ["orders-3"], places: places("orders-1") }), []);
    deepEqual(await reasons(olds, { ...olds, replace: undefined, places: places("orders-1") }), []);
  });

  it("can be reverted if no member has moved, or if the moved member is replaced", async () => {
    const back = Object.fromEntries(names.map((name) => [name, at({ zone: "az1" }, { zone: "az1" })]));
    const olds = { ...known, servers, replace: ["orders-1"] };
    deepEqual(await reasons(olds, { ...known, places: back }), []);
    deepEqual(
      await reasons(olds, {
        ...known,
        places: { ...back, "orders-1": at({ zone: "az1" }, { zone: runtime.unknownValue }) },
      }),
      [],
    );
  });

  it("appears in the plan's title, and the observed placement is not stored", async () => {
    const { inputs } = await checkClusterInputs(
      known as never,
      {
        ...known,
        servers,
        replace: ["orders-1"],
        members: known.members.map((each) => ({
          ...each,
          server: each.name === "orders-1" ? runtime.unknownValue : each.server,
        })),
        places: places(),
      } as never,
    );
    deepEqual(
      [Object.keys(inputs.plan as object), "places" in inputs],
      [["replace orders-1, change availabilityZones"], false],
    );
  });
});

describe("a volume of another type", () => {
  let stack: Stack;
  const three = of(1, 2, 3);
  const other = (change: object) => ({
    ...three,
    members: three.members.map((each) => (each.name === "orders-2" ? { ...each, ...change } : each)),
  });
  beforeEach(async () => {
    stack = new Stack();
    await stack.up(three);
  });
  afterEach(() => stack.fleet.end());

  it("comes with a new server, and the member copies its data from the others", async () => {
    const both = { ...other({ server: "another", volume: "fast" }), replace: ["orders-2"] };
    const said = await stack.preview(both);
    deepEqual(said.slice(1), [
      "install orders-2",
      "mount orders-2",
      "configure orders-2",
      "join orders-2",
      "verify orders-1 orders-2 orders-3",
    ]);
    stack.fleet.seen["orders-2"] = undefined as never;
    delete stack.fleet.seen["orders-2"];
    await stack.up(both);
    ok(stack.outs.known.some(({ name, volume }) => name === "orders-2" && volume === "fast"));
  });

  it("is refused on an existing server, whether or not the member is in `replace`", async () => {
    for (const replace of [undefined, ["orders-2"]])
      await rejects(
        stack.up({ ...other({ volume: "fast" }), replace }),
        /cannot replace a member's volume without replacing its server. Seen: orders-2 would get a new volume on the existing server/,
      );
    delete stack.fleet.seen["orders-2"];
    await stack.up({ ...other({ server: "another", volume: "fast" }), replace: ["orders-2"] });
    deepEqual(stack.outs.status, "ready");
  });
});

describe("a Redis member whose server and volume are replaced", () => {
  const names = [1, 2, 3].flatMap((shard) => [1, 2].map((number) => `sessions-${shard}-${number}`));
  const members = names.map((name) => ({
    name,
    address: "",
    server: `server-of-${name}`,
    volume: `volume-of-${name}`,
  }));
  const ran = predictionsOf(redis.model).assume(names, {});
  const planned = (name: string, observed = ran, { replace = [name], unreached = [] as string[] } = {}) => {
    const document = {
      ...known,
      datastore: "redis",
      options: { vendor: "redis" },
      members,
      known: members,
      seen: observed,
      unreached,
    };
    return previewPlan(
      document as never,
      {
        ...document,
        replace,
        members: members.map((each) => (each.name === name ? { ...each, server: "another", volume: "another" } : each)),
      } as never,
    );
  };

  for (const [role, name, replace] of [
    ["a replica in `replace`", "sessions-1-2", ["sessions-1-2"]],
    ["a primary that Pulumi itself replaces", "sessions-1-1", []],
  ] as const)
    it(`rejoins if it is ${role}`, () =>
      deepEqual(planned(name, ran, { replace: [...replace] }).lines, [
        ...["install", "mount", "configure", "start", "join"].map((step) => `${step} ${name}`),
        `verify ${names.join(" ")}`,
      ]));

  it("is refused while its replica is out of sync, because keys would be lost", () => {
    const behind = { ...ran, "sessions-1-2": { ...ran["sessions-1-2"], linked: false } } as typeof ran;
    match(
      planned("sessions-1-1", behind).refused!.message,
      /cannot replace a primary's server before one of its replicas has taken over\. .*Way forward: no replica is in sync\. Wait until sessions-1-2 has reconnected, then run `pulumi refresh`/,
    );
    deepEqual(planned("sessions-1-2", behind).refused, undefined);
  });

  it("is refused while it is a reachable primary, with instructions for a switchover", () => {
    const { message } = planned("sessions-1-1").refused!;
    match(
      message,
      /cannot replace a primary's server before one of its replicas has taken over. Seen: sessions-1-1 is up as primary \(.*sessions-1-2 is up as replica/,
    );
    match(
      message,
      /remove `replace` and change `restartTrigger`.*If sessions-1-2 must be replaced too, replace it before the restart.*`openstack server stop sessions-1-1`/,
    );
    const swapped = { ...ran, "sessions-1-1": ran["sessions-1-2"], "sessions-1-2": ran["sessions-1-1"] } as typeof ran;
    deepEqual(planned("sessions-1-1", swapped).refused, undefined);
    ok(!planned("sessions-1-1", ran, { unreached: ["sessions-1-1"] }).refused);
    ok(!planned("sessions-1-1", {} as typeof ran).refused, "of whom nothing was seen it is not known who is primary");
  });

  it("is refused if it is its shard's only member", () => {
    const alone = names.filter((name) => name !== "sessions-1-2");
    const only = members.filter(({ name }) => alone.includes(name));
    const document = {
      ...known,
      datastore: "redis",
      options: { vendor: "redis" },
      members: only,
      known: only,
      seen: predictionsOf(redis.model).assume(alone, {}),
      unreached: [],
    };
    ok(
      previewPlan(
        document as never,
        {
          ...document,
          replace: ["sessions-1-1"],
          members: only.map((each) =>
            each.name === "sessions-1-1" ? { ...each, server: "another", volume: "another" } : each,
          ),
        } as never,
      ).refused,
    );
  });
});
