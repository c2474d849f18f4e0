import { deepEqual } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { GaleraCluster } from "../../components";
import type { PreviousStackState } from "../../provider";
import { answerOf, least, program } from "./program";

const clusterType = "pulumi-nodejs:dynamic/datastores:Cluster";
const urn = (types: string, name = "orders") =>
  `urn:pulumi:test::shop::${types}pulumi-openstack-datastores:index:GaleraCluster$${clusterType}::${name}`;
const stored = (name: string, deletionProtection = true) => ({
  type: clusterType,
  outputs: { owner: { project: "shop", stack: "test", cluster: name }, deletionProtection, members: [] },
});

/** Returns the previous state that each cluster of a program receives, by cluster name. */
async function toldAll(state: object, body: () => unknown): Promise<[string, PreviousStackState][]> {
  const { registered } = await program(
    body,
    false,
    (token, inputs) => (token.endsWith("readStackResourceOutputs") ? { outputs: state } : answerOf(token, inputs)),
    "organization",
  );
  return registered.flatMap(({ type, name, inputs }) =>
    type.endsWith(":Requirements") ? [[name, inputs.before as PreviousStackState]] : [],
  );
}

/** Returns each cluster's name, with any moved or dropped cluster that was found for it. */
const told = async (state: object, body: () => unknown): Promise<object[]> =>
  (await toldAll(state, body)).map(([name, { elsewhere, dropped }]) => ({
    name,
    ...(elsewhere && { elsewhere }),
    ...(dropped && { dropped }),
  }));

describe("a program whose stack already has a cluster", () => {
  const made = (name: string) => new GaleraCluster(name, least);

  it("can declare that cluster and others", async () =>
    deepEqual(await told({ [urn("")]: stored("orders") }, () => [made("shop"), made("orders")]), [
      { name: "orders" },
      { name: "shop" },
    ]));

  it("can declare it later than a new one", async () =>
    deepEqual(
      await told({ [urn("")]: stored("orders") }, async () => {
        made("shop");
        await sleep(500);
        made("orders");
      }),
      [{ name: "orders" }, { name: "shop" }],
    ));

  it("reports it as dropped only if it is protected", async function () {
    this.timeout("30s");
    deepEqual(await told({ [urn("")]: stored("orders", false) }, () => made("shop")), [{ name: "shop" }]);
    deepEqual(await told({ [urn("")]: stored("orders") }, () => made("shop")), [{ name: "shop", dropped: "orders" }]);
  });

  it("finds it under a different parent", async () =>
    deepEqual(await told({ [urn("my:index:Shop$")]: stored("orders") }, () => made("orders")), [
      {
        name: "orders",
        elsewhere: "urn:pulumi:test::shop::my:index:Shop$pulumi-openstack-datastores:index:GaleraCluster::orders",
      },
    ]));

  it("finds the right one if two parents have a cluster of that name", async () =>
    deepEqual(
      await told({ [urn("my:index:Shop$")]: stored("orders"), [urn("")]: stored("orders") }, () => made("orders")),
      [{ name: "orders" }],
    ));

  it("gives each cluster only its own servers and volumes, whatever their names", async () => {
    const machines = (id: string, name: string) => ({
      [`urn:pulumi:test::shop::openstack:compute/instance:Instance::${name}`]: {
        type: "openstack:compute/instance:Instance",
        outputs: { id: `server-${id}` },
      },
      [`urn:pulumi:test::shop::openstack:blockstorage/volume:Volume::${name}`]: {
        type: "openstack:blockstorage/volume:Volume",
        outputs: { id: `volume-${id}` },
      },
    });
    const withMembers = (name: string, ids: string[]) => {
      const { type, outputs } = stored(name);
      const members = ids.map((id) => ({ server: `server-${id}`, volume: `volume-${id}` }));
      return { type, outputs: { ...outputs, members: [], known: members } };
    };
    const state = {
      [urn("")]: withMembers("orders", ["a", "gone"]),
      [urn("", "shop")]: withMembers("shop", ["b"]),
      ...machines("a", "former-1"),
      ...machines("b", "shop-1"),
      ...machines("c", "other"),
    };
    const all = await toldAll(state, () => [made("orders"), made("shop"), made("new")]);
    deepEqual(Object.fromEntries(all.map(([name, { servers, volumes }]) => [name, { servers, volumes }])), {
      orders: { servers: { "server-a": "former-1" }, volumes: ["volume-a"] },
      shop: { servers: { "server-b": "shop-1" }, volumes: ["volume-b"] },
      new: { servers: {}, volumes: [] },
    });
  });
});
