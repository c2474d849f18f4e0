import { deepEqual } from "node:assert/strict";
import { VerticaFixture } from "../harness/vertica/fixture";
import { endToEnd } from "./scenario";

describe("a cluster of Vertica's stand-in, end to end", function () {
  const fixture = new VerticaFixture(this);
  before(() => fixture.wantLicense());

  endToEnd(fixture, {
    members: ["warehouse-1", "warehouse-2", "warehouse-3"],
    grow: {
      config: { members: 4 },
      preview: /join warehouse-4; .*rebalance /,
      adds: ["warehouse-4"],
      killAfter: "join",
    },
    shrink: { config: { members: 3 }, preview: /drain .*leave warehouse-4/ },
    lost: "warehouse-2",
    setting: {
      config: { configuration: { HTTPServerPortOffset: 3011 } },
      preview: /restart warehouse-\d/,
      async assertApplied() {
        const query =
          "SELECT current_value FROM configuration_parameters WHERE parameter_name = 'HTTPServerPortOffset'";
        deepEqual(await fixture.column(query), ["3011"]);
      },
    },
  });
});
