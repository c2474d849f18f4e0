import { equal } from "node:assert/strict";
import type { GaleraFixture } from "../harness/galera/fixture";
import { endToEnd } from "./scenario";

const members = ["orders-1", "orders-2", "orders-3"];

/** Defines the end-to-end tests of either Galera vendor. */
export const galeraEndToEnd = (fixture: GaleraFixture): void =>
  endToEnd(fixture, {
    members,
    grow: {
      config: { members: 5 },
      preview: /join orders-4; join orders-5; verify/,
      adds: ["orders-4", "orders-5"],
      killAfter: "join",
    },
    afterGrow: () => fixture.whole([...members, "orders-4", "orders-5"]),
    shrink: { config: { members: 3 }, preview: /leave orders-5; leave orders-4; verify/ },
    lost: "orders-1",
    setting: {
      config: { configuration: { back_log: "123" } },
      preview: /(restart orders-\d; ){3}verify/,
      async assertApplied() {
        for (const name of members) equal(await fixture.settings(name, "back_log"), "123", name);
      },
    },
  });
