import { deepEqual, equal, rejects } from "node:assert/strict";
import type { Guest } from "../../../provider/guest/guest";
import { isVolumeReady, observeDataVolume, mountVolume } from "../../../provider/guest/volume";
import { fast } from "../../support/clock";
import { cluster, member } from "../../support/cluster";

describe("a mount", () => {
  it("refuses a volume with a wrong marker, names the file and a remedy, and changes nothing", async () => {
    const done: string[] = [];
    const guest = {
      name: "db-1",
      log: () => undefined,
      probe: async () => "TYPE=xfs\nUUID=c0ffee\nmounted=no\nfiles=2\nmarker={}\n---\n",
      run: async (command: string) => {
        done.push(command);
        return "";
      },
      write: async (path: string) => done.push(path) > 0,
    };
    await rejects(mountVolume(guest, cluster([], {}, async () => guest).spec.owner, member("db-1")), {
      name: "Refused",
      message:
        /Seen: the volume volume-of-db-1\S* of db-1: its marker, \.datastore\.json at its root, does not name its .*\. Way forward: if the volume's metadata file \(\.datastore\.json\) is wrong, fix it\. If the data is not needed, wipe the volume/,
    });
    deepEqual(done, []);
  });

  /**
   * Fakes a mounted volume whose file system has `blocks` blocks. The guest sees `before` GiB at first, and `gib` GiB
   * after `after` seconds.
   */
  const grown = (gib: number, blocks: number | "unknown", { after = 0, before = 1 } = {}) => {
    const began = Date.now();
    const done: string[] = [];
    const size = () => (Date.now() - began < after * 1000 ? before : gib) * 2 ** 30;
    const marker = JSON.stringify({
      project: "shop",
      stack: "test",
      cluster: "db",
      member: "db-1",
      hasHadData: true,
      left: false,
    });
    const guest: Guest = {
      name: "db-1",
      log: () => undefined,
      write: async () => false,
      probe: async (command) =>
        command.includes("\nblockdev")
          ? `${size()}\n`
          : `TYPE=xfs\nUUID=c0ffee\nmounted=yes\ndevice=${size()}\nblocks=${blocks === "unknown" ? "" : `4096*${blocks}`}\nfiles=2\nmarker=${marker}\n---\n`,
      run: async (command) => {
        done.push(command.trim().split("\n").at(-1)!);
        return "";
      },
    };
    return { guest, done, owner: cluster(["db-1"], {}, async () => guest).spec.owner };
  };
  const GiB = 2 ** 18;

  for (const [what, gib, blocks, wanted, ready] of [
    ["a file system that fills its volume", 10, 10 * GiB, 10, true],
    ["a file system whose remaining space is too small for an allocation group", 10, 10 * GiB - 60, 10, true],
    ["a volume that was extended", 20, 10 * GiB, 20, false],
    ["a volume that was extended by hand", 20, 10 * GiB, 10, false],
    ["an extended volume whose new size the guest does not see yet", 10, 10 * GiB, 20, false],
    ["an encrypted volume that is smaller by its header", 9.98, Math.floor(9.98 * GiB), 10, true],
    ["a volume without a requested size", 10, 10 * GiB, undefined, true],
    ["a file system of unknown size", 20, "unknown", 20, true],
  ] as const)
    it(`is ${ready ? "done" : "to be done"} for ${what}`, async () => {
      const { guest, owner } = grown(gib, blocks);
      const [status] = await observeDataVolume(guest, owner, member("db-1"), ":");
      equal(isVolumeReady(status, wanted), ready);
    });

  it("grows the file system only after the guest sees the larger volume", () =>
    fast(async () => {
      const { guest, done, owner } = grown(20, 10 * GiB, { after: 5, before: 10 });
      const began = Date.now();
      await mountVolume(guest, owner, member("db-1"), 20);
      equal(done.at(-1), "xfs_growfs /var/lib/datastore >/dev/null");
      equal(Math.round((Date.now() - began) / 1000), 5);
    }));

  it("times out if the volume does not grow, and reports its size and how to check it", () =>
    fast(async () => {
      const { guest, owner } = grown(10, 10 * GiB);
      await rejects(mountVolume(guest, owner, member("db-1"), 20), {
        name: "TimedOut",
        message:
          /waited 60 s for the volume of db-1 to have 20 GiB; last seen: db-1 sees 10\.0 GiB; check the actual size with `openstack volume show volume-of-db-1\S*`/,
      });
    }));

  it("does not grow a file system that already fills its volume", () =>
    fast(async () => {
      const { guest, done, owner } = grown(10, 10 * GiB);
      await mountVolume(guest, owner, member("db-1"), 10);
      deepEqual(
        done.filter((line) => line.includes("growfs")),
        [],
      );
    }));
});
