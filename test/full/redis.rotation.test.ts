import { deepEqual, match, ok } from "node:assert/strict";
import { named, RedisFixture } from "../harness/redis/fixture";

const three = named(3, 1);

describe("a Redis cluster whose authority and password are rotated, on real guests", function () {
  const fixture = new RedisFixture(this);

  it("is created, and written to", async () => {
    await fixture.up();
    await fixture.whole(three);
    await fixture.write();
  });

  it("rotates its CA in three interrupted changes under a verifying client, without a restart, and then rejects the previous CA", async () => {
    const [folder, former] = ["/etc/datastores/redis", "-cert /root/former.pem -key /root/former.key"];
    const one = await fixture.trust();
    await fixture.cluster
      .guest("sessions-1-1")
      .probe(`cp ${folder}/server.pem /root/former.pem; cp ${folder}/server.key /root/former.key`);
    const before = await fixture.starts();
    await fixture.setConfig({ authorities: ["1", "2"] });
    deepEqual(await fixture.previewed(), [
      `configure ${three.join(" ")} (trusts authorities 1, 2)`,
      `verify ${three.join(" ")}`,
    ]);
    await fixture.during("trust another authority, cut", () =>
      fixture.cutAndUp("configure", "kill -9 of the CLI", 300),
    );
    await fixture.trust();
    await fixture.setConfig({ authorities: ["2", "1"] });
    deepEqual(await fixture.previewed(), [
      `configure ${three.join(" ")} (certificates signed by authority 2)`,
      `verify ${three.join(" ")}`,
    ]);
    await fixture.during("another authority signs, cut", () =>
      fixture.cutAndUp("configure", "a lost SSH connection", 700),
    );
    await fixture.trust();
    await fixture.setConfig({ authorities: ["2"] });
    deepEqual(await fixture.previewed(), [
      `configure ${three.join(" ")} (drops authority 1)`,
      `verify ${three.join(" ")}`,
    ]);
    await fixture.during("drop the former authority, cut", () => fixture.cutAndUp("configure", "Ctrl-C, twice", 300));
    const two = await fixture.trust();
    deepEqual(await fixture.starts(), before);
    // Force new connections to all other members, on the cluster bus and to its primary.
    const primaries = Object.values(await fixture.primaries());
    await fixture.cluster
      .guest(three.find((name) => !primaries.includes(name))!)
      .probe(`systemctl restart ${fixture.server}`);
    await fixture.whole(three);
    for (const name of three) {
      const end = (port: number) => `-connect ${fixture.cluster.address(name)}:${port}`;
      for (const port of [6379, 16379]) {
        match(
          await fixture.handshake(
            "sessions-1-1",
            end(port),
            two,
            `-cert ${folder}/server.pem -key ${folder}/server.key`,
          ),
          /^Verification: OK$/m,
        );
        match(await fixture.handshake("sessions-1-1", end(port), one, former), /^Verification error/m);
      }
      match(await fixture.handshake("sessions-1-1", end(16379), two, former), /alert unknown ca/);
    }
    await fixture.nothingToDo();
  });

  it("changes its password while the client writes with the old one, though the run is killed: both work until the old one is ended, and no connection breaks", async () => {
    const [{ password: old }, fresh] = [await fixture.outputs<{ password: string }>(), "rotated-pass-w0rd"];
    const before = [await fixture.starts(), await fixture.primaries()];
    const letIn = () =>
      Promise.all(three.map(async (name) => [await fixture.letsIn(name, old), await fixture.letsIn(name, fresh)]));
    await fixture.setConfig({ password: fresh, formerPasswords: [old] });
    deepEqual(await fixture.previewed(), [
      `secure ${three.join(" ")} (new password, 1 former password still valid)`,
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
    deepEqual([await fixture.starts(), await fixture.primaries()], before);
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged key", () => fixture.nothingLost());
});
