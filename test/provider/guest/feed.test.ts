import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Readable, Writable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { acquireLeases } from "../../../provider/guest/lease";
import { Reachable } from "./sshd";

describe("input streamed to a command", () => {
  const at = new Reachable("127.198.18.23");
  const fed = async (command: string, from: Readable) => {
    const told: string[] = [];
    const { guest, feed } = await at.reach();
    const held = await acquireLeases([guest], at.session.run, "test");
    await feed(
      command,
      from,
      new Writable({
        write: (line: Buffer, _, done) => {
          told.push(line.toString());
          done();
        },
      }),
    ).finally(() => held.release().catch(() => undefined));
    return told;
  };

  it("arrives complete at any length", async () => {
    const parts = Array.from({ length: 640 }, (_, index) => randomBytes(100_000 + index));
    const hash = createHash("sha256");
    for (const part of parts) hash.update(part);
    deepEqual(await fed("sha256sum; echo done", Readable.from(parts)), [`${hash.digest("hex")}  -\n`, "done\n"]);
  });

  it("may be empty", async () => deepEqual(await fed("wc -c", Readable.from([])), ["0\n"]));

  it("kills the command if the connection drops, because a truncated statement may still be valid", async () => {
    const file = join(at.box.folder, "did");
    const part = `${file}.part`;
    async function* half() {
      yield "DELETE FROM orders";
      for (let waited = 0; waited < 400 && !(existsSync(part) && readFileSync(part, "utf8")); waited++) await sleep(20);
      at.sshd.cut();
      await sleep(30_000, undefined, { ref: false });
      yield " WHERE id = 1;";
    }
    await rejects(fed(`cat >${part}; mv ${part} ${file}`, Readable.from(half())), {
      name: "CommandFailed",
      code: null,
    });
    await sleep(500);
    deepEqual([existsSync(file), readFileSync(part, "utf8")], [false, "DELETE FROM orders"]);
  });

  it("stops when the command exits early, and the command's error is reported", async () => {
    const endless = function* () {
      for (;;) yield randomBytes(50_000);
    };
    await rejects(fed("head -c 3 >&2; exit 4", Readable.from(endless())), (error: Error & { code: number }) => {
      equal(error.code, 4);
      match(error.message, /^db-1: `head -c 3 >&2; exit 4` failed \(exit code 4\)/);
      return true;
    });
  });

  it("is refused unless the run holds the lease", async () => {
    const { feed } = await at.reach();
    await rejects(feed("touch /run/changed", Readable.from(["x"]), new Writable()), {
      code: 75,
      message: /no longer holds the lease/,
    });
  });
});
