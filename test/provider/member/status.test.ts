import { equal } from "node:assert/strict";
import { summarizeMembers } from "../../../provider/member/status";

describe("summarizeMembers", () => {
  it("lists members with the same description together, in the order of their first member", () => {
    const statuses = Object.entries({ "db-1": "down", "db-2": "starting", "db-3": "down" });
    equal(
      summarizeMembers(statuses, (status) => status),
      "db-1, db-3 are down; db-2 is starting",
    );
  });
});
