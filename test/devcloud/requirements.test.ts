import { deepEqual } from "node:assert/strict";
import { findMissingFeatures, requireKernelFeatures } from "../../devcloud/requirements";
import { buildControlPlaneRootfs } from "../../devcloud/rootfs";
import { rootOnly } from "./cloud";

describe("the devcloud's kernel requirements", function () {
  this.timeout("10m");
  before(function () {
    rootOnly(this);
  });

  it("are met by this machine's kernel", async () => {
    await requireKernelFeatures();
    await requireKernelFeatures(await buildControlPlaneRootfs(() => undefined));
  });

  it("are all checked, and each missing feature is named", async () => {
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
