import { deepEqual } from "node:assert/strict";
import { findMissingFeatures, requireKernelFeatures } from "../../devcloud/requirements";
import { buildControlPlaneRootfs } from "../../devcloud/rootfs";
import { rootOnly } from "./cloud";

describe("what a devcloud requires", function () {
  this.timeout("10m");
  before(function () {
    rootOnly(this);
  });

  it("finds it in the kernel of this machine", async () => {
    await requireKernelFeatures();
    await requireKernelFeatures(await buildControlPlaneRootfs(() => undefined));
  });

  it("names what a kernel lacks, and tries the rest", async () => {
    deepEqual(
      await findMissingFeatures({
        bridges: "ip link add bridge0 type bridge",
        flight: "ip link add wings type bird",
        depth: "exit 3",
        truth: "true",
      }),
      ["flight", "depth"],
    );
  });
});
