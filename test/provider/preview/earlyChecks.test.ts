import { equal, match } from "node:assert/strict";
import { pickJournaledArguments } from "../../../provider/document/journal";
import { checkChangeBeforeProvisioning, checkUnrecordedMemberRemoval } from "../../../provider/preview/earlyChecks";
import { running } from "../datastores/cassandra/model";
import { all } from "../datastores/galera/model";
import { known as orders, news } from "../../support/document";

/** A cluster that no other test has refreshed, because fewer changes are refused after a refresh in the same run. */
const known = JSON.parse(JSON.stringify(orders).replaceAll("orders", "invoices")) as typeof orders;

const names = (...numbers: number[]) => numbers.map((number) => `invoices-${number}`);
const servers = Object.fromEntries(known.members.map(({ name, server }) => [server, name]));
const volumes = known.members.map(({ volume }) => volume);
const cluster = {
  ...known,
  stateVersion: 1,
  status: "ready",
  known: known.members,
  seen: all(names(1, 2, 3), "synced"),
  unreached: [],
  pins: {},
};
const { members: _, servers: wanted, ...document } = news;

/** Returns the refusal of a change in the given state, if any. */
const refused = (change: object, { before = {}, asked = {} }: { before?: object; asked?: object } = {}) =>
  checkChangeBeforeProvisioning(
    { resource: "invoices", cluster, servers, volumes, ...before },
    { cluster: "invoices", members: names(1, 2, 3), servers: wanted, ...asked },
    { ...document, ...change },
  );

describe("the early check of a change, before any resource is modified", () => {
  it("accepts a change that the cluster would accept", async () => {
    equal(await refused({}), undefined);
    equal(await refused({}, { asked: { members: names(1, 2, 3, 4, 5) } }), undefined);
    equal(await refused({}, { asked: { replace: ["invoices-2"] } }), undefined);
  });

  it("accepts any change if the cluster does not exist yet", async () =>
    equal(await refused({ maintenance: true }, { before: { cluster: undefined } }), undefined));

  it("refuses with the same message as the cluster", async () => {
    equal(
      await refused({ maintenance: true, forget: ["invoices-9"] }),
      "invoices: cannot change forget while the cluster is in maintenance. Set maintenance to false together with this change, or revert the change",
    );
    match((await refused({ authorities: ["2"] }))!, /^authorities: /);
  });

  it("refuses a change that the last observed state does not allow", async () => {
    const observed = { ...cluster.seen, ...all(["invoices-3"], "unreachable") };
    match(
      (await refused(
        { restartTrigger: "", replace: ["invoices-2"] },
        { before: { cluster: { ...cluster, seen: observed } }, asked: { replace: ["invoices-2"] } },
      ))!,
      /invoices-3.*This is based on the last observed state/s,
    );
  });

  it("accepts unchanged arguments, because a member may have recovered", async () => {
    const observed = { ...cluster.seen, ...all(["invoices-3"], "unreachable") };
    equal(await refused({}, { before: { cluster: { ...cluster, seen: observed } } }), undefined);
  });

  it("accepts reverting a failed shrink, because the leaving members still have their data", async () => {
    const ring = { datastore: "cassandra", options: { racks: ["az1"] } };
    const failed = { status: "failed", members: known.members.slice(0, 1), seen: running(names(1, 2, 3), 3) };
    equal(await refused(ring, { before: { cluster: { ...cluster, ...ring, ...failed } } }), undefined);
  });

  it("accepts a new server and volume for a member that lost its data", async () => {
    const observed = { ...cluster.seen, ...all(["invoices-3"], "emptied") };
    const { server, volume } = known.members[2]!;
    const before = {
      cluster: { ...cluster, seen: observed },
      servers: Object.fromEntries(Object.entries(servers).filter(([id]) => id !== server)),
    };
    match(
      (await refused({}, { before }))!,
      /cannot bootstrap or join a cluster with a member whose data has disappeared.*set-aside MEMBER/,
    );
    equal(await refused({}, { before: { ...before, volumes: volumes.filter((id) => id !== volume) } }), undefined);
  });

  it("refuses to rename the cluster, and explains how to keep the name", async () => {
    match(
      (await refused({}, { before: { resource: "shop-db" }, asked: { cluster: "shop-db" } }))!,
      /Set `aliases: \[\{ name: "invoices" \}\]`/,
    );
    match((await refused({}, { asked: { cluster: "shop-db" } }))!, /Remove `aliases`/);
  });

  describe("after an interrupted rename", () => {
    const moved = Object.fromEntries(
      known.members.map(({ name, server }) => [server, name.replace("invoices", "shop-db")]),
    );

    it("refuses to create duplicate servers, and prints the command that repairs the state", async () =>
      match(
        (await refused({}, { before: { servers: moved } }))!,
        /shop-db-1, shop-db-2, shop-db-3.*`pulumi stack export \| sed -E '.*' \| pulumi stack import`$/,
      ));
  });
});

describe("a change after an interrupted run", () => {
  const interrupted = (change: object = {}) => ({
    cluster: { ...cluster, revision: 1 },
    journal: { revision: 2, current: pickJournaledArguments({ ...known, ...change }), earlier: [] },
  });
  const asked = { replace: ["invoices-2"] };

  it("cannot replace a member until a run has returned", async () => {
    match((await refused({}, { before: interrupted(), asked }))!, /^replace: cannot replace invoices-2, because/);
    equal(await refused({}, { before: interrupted() }), undefined);
    equal(await refused({}, { before: { ...interrupted(), cluster: { ...cluster, revision: 2 } }, asked }), undefined);
  });

  it("can repeat the replacement that was interrupted", async () =>
    equal(await refused({}, { before: interrupted(asked), asked }), undefined));

  describe("of a release that had no journal", () => {
    const asking = (members: string[]) => ({ cluster: "invoices", members, servers: wanted });
    const [three, five] = [names(1, 2, 3), names(1, 2, 3, 4, 5)];
    const refusal = (attached: string[] | undefined, members: string[]) =>
      checkUnrecordedMemberRemoval(
        { resource: "invoices", cluster, servers, volumes, attached },
        asking(five),
        asking(members),
      );

    it("cannot drop the members of the killed run until that run is finished", () => {
      match(refusal(five, three)!, /^members: cannot delete invoices-4, invoices-5, because/);
      equal(refusal(five, five), undefined);
    });

    it("can drop them if the cluster's update never began", () => equal(refusal(names(1, 2, 3, 4), three), undefined));

    it("leaves the decision to the guards once there is a journal", () => equal(refusal(undefined, three), undefined));
  });
});
