import { deepEqual, ok } from "node:assert/strict";
import execa from "execa";
import type { Guest } from "../../../provider/guest/guest";
import { measureVolumeIo } from "../../../provider/guest/traffic";

describe("the I/O of a data volume", () => {
  const guest = (probe: (command: string) => Promise<string>) => ({ probe }) as unknown as Guest;

  it("is the sum of reads and writes, rounded to coarse steps", async () => {
    const answers = async (sectorsRead: number, sectorsWritten: number) =>
      measureVolumeIo(guest(async () => `  214 0 ${sectorsRead} 60 99 3 ${sectorsWritten} 12 0 80 72\n`));
    deepEqual(await answers(2048 * 100, 2048 * 27), { "MiB of disk I/O": 64 });
    deepEqual(await answers(2048 * 100, 2048 * 28), { "MiB of disk I/O": 128 });
  });

  it("is omitted if the kernel does not report it", async () => {
    deepEqual(await measureVolumeIo(guest(async () => "")), {});
  });

  it("can be read from this machine's kernel", async () => {
    const observed = await measureVolumeIo(
      guest(
        async (command) =>
          (await execa("bash", ["-euo", "pipefail", "-c", command.replace("/var/lib/datastore", "/")])).stdout,
      ),
    );
    ok(Object.values(observed).every((mib) => mib >= 0));
  });
});
