import { equal, match } from "node:assert/strict";
import { reportMemberStatus } from "../../../../provider/datastores/cassandra/report";
import { member } from "../../../support/cluster";
import { servers, type Server } from "./servers";

describe("the status of a Cassandra member that lists itself as up and normal", () => {
  const wrongOf = async (server: Partial<Server>) =>
    (
      await reportMemberStatus(
        servers({ mode: "NORMAL", unit: "active", letters: "UN", ...server }).ring,
        member("db-2"),
      )
    ).wrong?.what;

  it("is healthy only while clients can connect", async () => {
    equal(await wrongOf({}), undefined);
    match((await wrongOf({ unit: "activating" }))!, /closed on db-2: it is still starting or joining/);
    match((await wrongOf({ answers: { "ss -Hltn": "" } }))!, /sudo nodetool enablebinary/);
  });
});
