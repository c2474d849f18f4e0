import { deepEqual, equal, match, ok } from "node:assert/strict";
import { GaleraFixture } from "../harness/galera/fixture";

const three = ["orders-1", "orders-2", "orders-3"];

describe("a Galera cluster in which two members each ran alone, on real guests", function () {
  const fixture = new GaleraFixture(this);

  /** Returns the `recovery.evidence` value that a refusal prints. */
  const printed = (refusal: string): string => {
    const [, hash] = /recovery: \{ from: "orders-\d", evidence: "([0-9a-f]{12})" \}/.exec(refusal) ?? [];
    ok(hash !== undefined, refusal);
    return hash;
  };

  /** Bootstraps a member alone, as an operator would, writes to it, and shuts it down cleanly. */
  const runAlone = async (name: string) => {
    const guest = fixture.cluster.guest(name);
    await guest.probe(
      "sed -i 's/^safe_to_bootstrap: 0/safe_to_bootstrap: 1/' /var/lib/datastore/mysql/grastate.dat; galera_new_cluster",
    );
    await fixture.cluster.sql(name, `INSERT INTO decided.notes (note) VALUES ('on ${name} alone')`);
    await guest.probe("systemctl stop mariadb");
  };
  const notes = (name: string) => fixture.cluster.sql(name, "SELECT note FROM decided.notes ORDER BY note");
  const upRefused = () => fixture.refused(["up", "--yes", "--skip-preview"]);
  let hash: string;

  it("is created, and written to", async () => {
    await fixture.up();
    await fixture.whole(three);
    await fixture.cluster.sql(
      "orders-1",
      "CREATE DATABASE decided; CREATE TABLE decided.notes (id INT AUTO_INCREMENT PRIMARY KEY, note TEXT); INSERT INTO decided.notes (note) VALUES ('of all')",
    );
  });

  it("is stopped, and two of them run alone in turn", async () => {
    for (const name of [...three].reverse()) await fixture.cluster.guest(name).probe("systemctl stop mariadb");
    for (const name of ["orders-1", "orders-2"]) await runAlone(name);
  });

  it("refuses to choose a member, and prints the `recovery` argument", async () => {
    await fixture.refresh();
    const refusal = await upRefused();
    match(
      refusal,
      /more than one member is marked safe to bootstrap\. Seen: orders-1(, orders-2 are| is down with whole data .*\(safe to bootstrap\); orders-2 is) down with whole data .*\(safe to bootstrap\); orders-3 is down with whole data/s,
    );
    hash = printed(refusal);
    equal(printed(await fixture.refused(["preview"])), hash);
  });

  it("refuses outdated evidence, even if only the run's own observation shows that it is outdated", async () => {
    await fixture.setConfig({ recovery: { from: "orders-2", evidence: "000000000000" } });
    equal(printed(await fixture.refused(["preview"])), hash);
    await runAlone("orders-1");
    await fixture.setConfig({ recovery: { from: "orders-2", evidence: hash } });
    const refusal = await upRefused();
    match(refusal, /`recovery\.evidence` does not match the current state of the members/);
    ok(printed(refusal) !== hash);
    hash = printed(refusal);
    for (const name of three)
      match(await fixture.cluster.guest(name).probe("systemctl is-active mariadb || true"), /inactive|failed/);
  });

  it("recovers from the chosen member, although the run is killed before the other's data is moved aside", async () => {
    await fixture.refresh();
    await fixture.setConfig({ recovery: { from: "orders-2", evidence: hash } });
    deepEqual(await fixture.previewed(), [
      "recover orders-2",
      "clean orders-1 (moves its abandoned data aside)",
      "join orders-1",
      "join orders-3",
      `verify ${three.join(" ")}`,
    ]);
    await fixture.cutAt(["recover"], "kill -9 of the CLI", 5000);
    await fixture.refresh();
    await fixture.up();
    await fixture.whole(three);
    for (const name of three) deepEqual((await notes(name)).split("\n"), ["of all", "on orders-2 alone"]);
  });

  it("keeps the diverging member's data on its volume, and no copy on the other members", async () => {
    const aside = (name: string) =>
      fixture.cluster
        .guest(name)
        .probe("ls -d /var/lib/datastore/mysql.given-up-*/decided/notes.ibd 2>/dev/null || true");
    match(await aside("orders-1"), /^\/var\/lib\/datastore\/mysql\.given-up-\d{14}\/decided\/notes\.ibd\n$/);
    for (const name of ["orders-2", "orders-3"]) equal(await aside(name), "");
  });

  it("has nothing left to do, with the decision and without", async () => {
    await fixture.nothingToDo();
    await fixture.stack.pulumi(["config", "rm", "recovery"]);
    deepEqual(await fixture.previewed(), []);
    await fixture.up();
    await fixture.nothingToDo();
  });
});
