import { deepEqual, equal } from "node:assert/strict";
import type { Guest } from "../../../provider/guest/guest";
import { readVolumeUsage } from "../../../provider/guest/volume";
import { needsRoot, withPrivateMounts } from "./box";

describe("the usage of a volume", () => {
  before(needsRoot);
  const within = (prepare: string): Guest => ({
    name: "db-1",
    run: () => Promise.resolve(""),
    write: () => Promise.resolve(true),
    log: () => undefined,
    probe: async (command) =>
      (
        await withPrivateMounts([
          "/bin/bash",
          "--norc",
          "-euo",
          "pipefail",
          "-c",
          `mount -t tmpfs none /var/lib; mkdir /var/lib/datastore; ${prepare}\n${command}`,
        ])
      ).stdout,
  });

  it("is reported in bytes", async () =>
    deepEqual(
      await readVolumeUsage(
        within(
          "mount -t tmpfs -o size=1m none /var/lib/datastore; head -c 262144 /dev/zero >/var/lib/datastore/ibdata1",
        ),
      ),
      { used: 262144, size: 1048576 },
    ));

  it("is unknown while the volume is not mounted", async () => equal(await readVolumeUsage(within(":")), undefined));
});
