import { deepEqual, equal, match } from "node:assert/strict";
import { Terminal } from "./terminal";

describe("logs", () => {
  let at: Terminal;
  beforeEach(() => {
    at = new Terminal();
  });
  afterEach(() => at.end());
  const listeners = () => process.listenerCount("SIGINT");

  it("prints the journal of the member's database, and connects to no other guest", async () => {
    deepEqual(await at.run("logs orders-2"), { code: 0, out: "orders-2 told this\n", error: "" });
    deepEqual(
      [at.fleet.followed, at.fleet.dialled, at.fleet.printed],
      [["orders-2: journalctl --quiet --no-pager --unit=mariadb.service --lines=50"], ["orders-2"], []],
    );
  });

  it("uses the requested number of lines and the given stack", async () => {
    await at.run("logs orders-1 --lines 7 --cwd /srv/shop --stack prod");
    deepEqual(at.fleet.followed, ["orders-1: journalctl --quiet --no-pager --unit=mariadb.service --lines=7"]);
    deepEqual(at.asked, ["stack export --show-secrets --non-interactive --cwd /srv/shop --stack prod"]);
  });

  it("follows the journal until Ctrl-C, then exits with 130", async () => {
    const before = listeners();
    // Mocha also listens for SIGINT and would exit, so only the newest listener is called.
    const end = () => void setImmediate(() => process.listeners("SIGINT").at(-1)!("SIGINT"));
    deepEqual(await at.run("logs orders-3 --follow", { on: end }), {
      code: 130,
      out: "orders-3 told this\n",
      error: "",
    });
    deepEqual(at.fleet.followed, [
      "orders-3: journalctl --quiet --no-pager --unit=mariadb.service --lines=50 --follow",
    ]);
    equal(listeners(), before);
  });

  it("reports why a member is unreachable, and removes its SIGINT listener", async () => {
    const before = listeners();
    at.fleet.unreachable.add("orders-1");
    const { code, out, error } = await at.run("logs orders-1 --follow");
    deepEqual([code, out, listeners()], [2, "", before]);
    match(
      error,
      /^pulumi-openstack-datastores: waited 10 s for SSH to orders-1 \(198\.18\.0\.11\); last seen: connect ECONNREFUSED\n$/,
    );
  });

  it("lists the available members if the member does not exist", async () => {
    deepEqual(await at.run("logs orders-9"), {
      code: 2,
      out: "",
      error:
        "pulumi-openstack-datastores: cannot find member orders-9 in the stack. Available members: orders-1, orders-2, orders-3\n",
    });
  });
});
