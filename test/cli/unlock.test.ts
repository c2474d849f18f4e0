import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { requireLeaseScript } from "../../provider/guest/lease";
import { privateKey, rootPassword } from "../support/document";
import { Terminal } from "./terminal";

const title = "shop/test: replace orders-3, on laptop, since 2026-11-24T01:17:29.878Z";
/** Returns the command line of the provider's shell, as a guest reports it. */
const shell = (command: string) =>
  ["/bin/bash", "--norc", "-euo", "pipefail", "-c", `${requireLeaseScript("run-1")}\n${command}`].join("\0");

describe("unlock", () => {
  let at: Terminal;
  beforeEach(() => {
    at = new Terminal();
  });
  afterEach(() => at.end());

  it("reports each unlocked member as free", async () => {
    deepEqual(await at.run("unlock orders"), {
      code: 0,
      out: "orders-1  free\norders-2  free\norders-3  free\n",
      error: "",
    });
    deepEqual(at.fleet.done, []);
  });

  it("reports the lease holder, the running commands, and how to release the lock", async () => {
    at.leases = { "orders-1": title, "orders-2": "dead run" };
    at.commands = {
      "orders-2": [
        { words: shell("\nmkfs.xfs -q /dev/disk/by-id/virtio-1\necho done") },
        { words: "mkfs.xfs\0-q\0/dev/disk/by-id/virtio-1\0" },
      ],
    };
    const { code, out } = await at.run("unlock orders --stack dev");
    deepEqual(
      [code, out.split("\n")],
      [
        1,
        [
          `orders-1  held by ${title}; the lease expires in 22 s`,
          "orders-2  free; expired lease of dead run",
          "orders-2  locked by process 4711 (running for 03:12): mkfs.xfs -q /dev/disk/by-id/virtio-1",
          "orders-2  locked by process 4712 (running for 03:12): mkfs.xfs -q /dev/disk/by-id/virtio-1",
          "orders-3  free",
          "",
          "A lease expires 30 s after its run ends, unless one of the run's commands is still running.",
          "To remove the leases and terminate those commands now, which also stops an active run:",
          "  npx pulumi-openstack-datastores unlock orders --force --stack dev",
          "",
        ],
      ],
    );
  });

  it("removes the leases and terminates the commands with --force, and reports each action", async () => {
    at.leases = { "orders-1": title };
    at.commands = { "orders-2": [{ words: "sleep\x00900" }, { words: "mount\0/mnt", outlives: ["TERM"] }] };
    deepEqual(await at.run("unlock orders --force"), {
      code: 0,
      error: "",
      out: [
        `orders-1  removed the lease of ${title}`,
        "orders-2  terminated process 4711 (running for 03:12): sleep 900",
        "orders-2  terminated with KILL: process 4712 (running for 03:12): mount /mnt",
        "orders-3  free",
        "",
      ].join("\n"),
    });
  });

  it("reports a process that survives KILL and a member that is unreachable", async () => {
    at.commands = { "orders-2": [{ words: "dd\0if=/dev/vdb", outlives: ["TERM", "KILL"] }] };
    at.fleet.unreachable.add("orders-3");
    const { code, out } = await at.run("unlock orders --force");
    deepEqual(code, 1);
    match(
      out,
      /^orders-1 {2}free\norders-2 {2}still locked by process 4711 \(running for 03:12\): dd if=\/dev\/vdb\. The process survived KILL, .*\norders-3 {2}cannot check the lock: .*ECONNREFUSED/,
    );
  });

  it("exits with 2 and connects to no guest if the cluster does not exist", async () => {
    const { code, error } = await at.run("unlock carts --force");
    deepEqual([code, at.fleet.dialled], [2, []]);
    match(error, /cannot find cluster carts in the stack\. Available clusters: orders/);
  });

  it("prints no control characters, no secrets, and at most one line of each command", async () => {
    at.leases = { "orders-1": "\u001b[31mred" };
    at.commands = { "orders-2": [{ words: shell(`${"x".repeat(500)}\n${rootPassword}`) }] };
    const { out } = await at.run("unlock orders");
    doesNotMatch(out, /x{121}/);
    equal(out.includes("\u001b"), false);
    for (const secret of [rootPassword, privateKey]) doesNotMatch(out, new RegExp(secret.slice(0, 20)));
  });
});
