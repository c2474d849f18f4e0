import { deepEqual, match, ok } from "node:assert/strict";
import { GaleraFixture } from "../harness/galera/fixture";

const three = ["orders-1", "orders-2", "orders-3"];

describe("a Galera cluster whose authority and password are rotated, on real guests", function () {
  const fixture = new GaleraFixture(this);

  it("is created, and written to", async () => {
    await fixture.up();
    await fixture.whole(three);
    await fixture.write();
  });

  it("rotates its CA in three interrupted changes under a verifying client, restarts only to drop the previous CA, and then rejects it", async () => {
    const [folder, former] = ["/etc/mysql/datastore", "-cert /root/former.pem -key /root/former.key"];
    const one = await fixture.trust();
    await fixture.cluster
      .guest("orders-1")
      .probe(`cp ${folder}/server.pem /root/former.pem; cp ${folder}/server.key /root/former.key`);
    const before = await fixture.starts();
    await fixture.setConfig({ authorities: ["2"] });
    match(
      await fixture.refused(["preview"]),
      /authorities: cannot list "2" first, because members and clients do not trust it yet/,
    );
    await fixture.setConfig({ authorities: ["1", "2"] });
    deepEqual(await fixture.previewed(), [
      `configure ${three.join(" ")} (trusts authorities 1, 2)`,
      `verify ${three.join(" ")}`,
    ]);
    await fixture.during("trust another authority, cut", () =>
      fixture.cutAndUp("configure", "kill -9 of the CLI", 300),
    );
    const both = await fixture.trust();
    ok(both.startsWith(one.trim()) && both.length > one.length);
    await fixture.setConfig({ authorities: ["2", "1"] });
    deepEqual(await fixture.previewed(), [
      `configure ${three.join(" ")} (certificates signed by authority 2)`,
      `verify ${three.join(" ")}`,
    ]);
    await fixture.during("another authority signs, cut", () =>
      fixture.cutAndUp("configure", "a lost SSH connection", 700),
    );
    await fixture.trust();
    deepEqual(await fixture.starts(), before);
    await fixture.setConfig({ authorities: ["2"] });
    deepEqual(await fixture.previewed(), [
      `configure ${three.join(" ")} (drops authority 1)`,
      ...three.map((name) => `restart ${name}`),
      `verify ${three.join(" ")}`,
    ]);
    await fixture.during("drop the former authority, cut", () => fixture.cutAndUp("configure", "Ctrl-C, twice", 300));
    const two = await fixture.trust();
    await fixture.whole(three);
    for (const name of three) {
      const address = fixture.cluster.address(name);
      for (const end of [`-starttls mysql -connect ${address}:3306`, `-connect ${address}:4567`]) {
        match(
          await fixture.handshake("orders-1", end, two, `-cert ${folder}/server.pem -key ${folder}/server.key`),
          /^Verification: OK$/m,
        );
        match(await fixture.handshake("orders-1", end, one, former), /^Verification error/m);
      }
      match(await fixture.handshake("orders-1", `-connect ${address}:4567`, two, former), /alert unknown ca/);
    }
    await fixture.nothingToDo();
  });

  it("changes its password while the client writes with the old one, though the run is killed: both work until the old one is ended, and no connection breaks", async () => {
    const [{ rootPassword: old }, fresh] = [await fixture.outputs<{ rootPassword: string }>(), "rotated-pass-w0rd"];
    const before = await fixture.starts();
    const letIn = () =>
      Promise.all(three.map(async (name) => [await fixture.letsIn(name, old), await fixture.letsIn(name, fresh)]));
    await fixture.setConfig({ rootPassword: fresh, formerPasswords: [old] });
    deepEqual(await fixture.previewed(), [
      "secure orders-1 (new password, 1 former password still valid)",
      `verify ${three.join(" ")}`,
    ]);
    await fixture.during("rotate the password, killed", () => fixture.cutAndUp("secure", "kill -9 of the CLI", 0), {
      within: 5,
    });
    deepEqual(
      await letIn(),
      three.map(() => [true, true]),
    );
    const { stdout: state } = await fixture.stack.pulumi(["stack", "export"]);
    for (const password of [old, fresh]) ok(!state.includes(password));
    fixture.changeOver(fresh);
    await fixture.setConfig({ formerPasswords: [] });
    await fixture.during("end the former password", () => fixture.up(), { within: 5 });
    deepEqual(
      await letIn(),
      three.map(() => [false, true]),
    );
    deepEqual(await fixture.starts(), before);
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());
});
