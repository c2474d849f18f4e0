import { deepEqual, rejects } from "node:assert/strict";
import { forceReplicaSetRecovery } from "../../../../provider/datastores/mongodb/recover";
import { fast } from "../../../support/clock";
import { member } from "../../../support/cluster";
import { servers } from "./servers";

const step = { do: "recover" as const, on: ["db-1-1"] };

describe("mongodb: a replica set that is recovered from one member", () => {
  it("has that member as its only voter, and is reconfigured only once if the step is repeated", async () => {
    const { set, done } = servers({ "db-1-1": "secondary", "db-1-2": "down", "db-1-3": "down" });
    await fast(() => forceReplicaSetRecovery(set, member("db-1-1"), step));
    await fast(() => forceReplicaSetRecovery(set, member("db-1-1"), step));
    deepEqual(done, ["replSetReconfig is forced", "votes 1 0 0"]);
  });

  const cases = {
    "a majority of its voters are back": servers({ "db-1-1": "secondary", "db-1-2": "secondary", "db-1-3": "down" }),
    "the member is still syncing": servers({ "db-1-1": "syncing", "db-1-2": "down", "db-1-3": "down" }),
    "another member has newer data": servers(
      { "db-1-1": "secondary", "db-1-2": "syncing", "db-1-3": "down" },
      {},
      "db-1-2",
    ),
  };
  for (const [why, { set, done }] of Object.entries(cases))
    it(`is not forced if ${why}`, async () => {
      await rejects(
        forceReplicaSetRecovery(set, member("db-1-1"), step),
        /cannot force a recovery, because either the replica set has regained its majority or the member in `recovery\.from` lacks the newest/,
      );
      deepEqual(done, []);
    });
});
