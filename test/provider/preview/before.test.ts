import { equal, match } from "node:assert/strict";
import { runArgumentsOf } from "../../../provider/document/journal";
import { checkChangeEarly, checkRemovalOfUnguardedMembers } from "../../../provider/preview/before";
import { running } from "../datastores/cassandra/model";
import { all } from "../datastores/galera/model";
import { known as orders, news } from "../../support/document";

/** A cluster that no other test has refreshed: a run that has refreshed a cluster refuses less of it. */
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

/** What is refused of a change, when the state is as given. */
const refused = (change: object, { before = {}, asked = {} }: { before?: object; asked?: object } = {}) =>
  checkChangeEarly(
    { resource: "invoices", cluster, servers, volumes, ...before },
    { cluster: "invoices", members: names(1, 2, 3), servers: wanted, ...asked },
    { ...document, ...change },
  );

describe("a change, before the first resource of its cluster changes", () => {
  it("is let pass where the cluster would let it", async () => {
    equal(await refused({}), undefined);
    equal(await refused({}, { asked: { members: names(1, 2, 3, 4, 5) } }), undefined);
    equal(await refused({}, { asked: { replace: ["invoices-2"] } }), undefined);
  });

  it("is let pass where there is no cluster yet", async () =>
    equal(await refused({ maintenance: true }, { before: { cluster: undefined } }), undefined));

  it("is refused in the cluster's own words", async () => {
    equal(
      await refused({ maintenance: true, forget: ["invoices-9"] }),
      "invoices: cannot change forget while the cluster is in maintenance. Set maintenance to false together with this change, or revert the change",
    );
    match((await refused({ authorities: ["2"] }))!, /^authorities: /);
  });

  it("is refused where the members, as last seen, do not allow it", async () => {
    const observed = { ...cluster.seen, ...all(["invoices-3"], "unreachable") };
    match(
      (await refused(
        { restartTrigger: "", replace: ["invoices-2"] },
        { before: { cluster: { ...cluster, seen: observed } }, asked: { replace: ["invoices-2"] } },
      ))!,
      /invoices-3.*This is based on the last observed state/s,
    );
  });

  it("is let pass where it changes no argument: a member may be well again", async () => {
    const observed = { ...cluster.seen, ...all(["invoices-3"], "unreachable") };
    equal(await refused({}, { before: { cluster: { ...cluster, seen: observed } } }), undefined);
  });

  it("is let pass where it takes back a shrink that failed: the members that were to leave have their data", async () => {
    const ring = { datastore: "cassandra", options: { racks: ["az1"] } };
    const failed = { status: "failed", members: known.members.slice(0, 1), seen: running(names(1, 2, 3), 3) };
    equal(await refused(ring, { before: { cluster: { ...cluster, ...ring, ...failed } } }), undefined);
  });

  it("is let pass where a member's lost data are to be made good, by a new server and a new volume", async () => {
    const observed = { ...cluster.seen, ...all(["invoices-3"], "emptied") };
    const { server, volume } = known.members[2]!;
    const before = {
      cluster: { ...cluster, seen: observed },
      servers: Object.fromEntries(Object.entries(servers).filter(([id]) => id !== server)),
    };
    match(
      (await refused({}, { before }))!,
      /cannot bootstrap or join a cluster with a member whose data has disappeared.*delete the member's server and volume/,
    );
    equal(await refused({}, { before: { ...before, volumes: volumes.filter((id) => id !== volume) } }), undefined);
  });

  it("is refused where it would give the cluster another name, with the way to keep it", async () => {
    match(
      (await refused({}, { before: { resource: "shop-db" }, asked: { cluster: "shop-db" } }))!,
      /Set `aliases: \[\{ name: "invoices" \}\]`/,
    );
    match((await refused({}, { asked: { cluster: "shop-db" } }))!, /Remove `aliases`/);
  });

  describe("after a rename that was cut", () => {
    const moved = Object.fromEntries(
      known.members.map(({ name, server }) => [server, name.replace("invoices", "shop-db")]),
    );

    it("is refused, with the command that ends it: new servers would be made beside those that run", async () =>
      match(
        (await refused({}, { before: { servers: moved } }))!,
        /shop-db-1, shop-db-2, shop-db-3.*`pulumi stack export \| sed -E '.*' \| pulumi stack import`$/,
      ));
  });
});

describe("a change after an interrupted run", () => {
  const interrupted = (change: object = {}) => ({
    cluster: { ...cluster, revision: 1 },
    journal: { revision: 2, current: runArgumentsOf({ ...known, ...change }), earlier: [] },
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
      checkRemovalOfUnguardedMembers(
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
