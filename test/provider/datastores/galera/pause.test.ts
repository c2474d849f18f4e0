import { equal } from "node:assert/strict";
import execa from "execa";
import { recoveryPausedFlagFile, pauseAutomaticRecovery } from "../../../../provider/datastores/galera/recovery/pause";
import type { Guest } from "../../../../provider/guest/guest";
import { cluster, member } from "../../../support/cluster";
import { needsRoot } from "../../guest/box";

describe("pausing Galera's automatic recovery", () => {
  before(needsRoot);

  it("writes the marker on a member that has no agent and no volume, and can be repeated", async () => {
    let command = "";
    const guest = { run: async (given: string) => (command = given) } as Guest;
    await pauseAutomaticRecovery(
      cluster(["db-1"], {}, async () => guest),
      member("db-1"),
    );
    const script = `mount -t tmpfs tmpfs /etc; ${command}; ${command}; ls ${recoveryPausedFlagFile}`;
    const { stdout } = await execa("unshare", ["--mount", "--propagation", "private", "bash", "-euc", script]);
    equal(stdout, recoveryPausedFlagFile);
  });
});
