import { deepEqual, rejects } from "node:assert/strict";
import { initiateReplicaSet, joinReplicaSet } from "../../../../provider/datastores/mongodb/join";
import { fast } from "../../../support/clock";
import { member } from "../../../support/cluster";
import { servers } from "./servers";

const lost = { "db-1-1": "primary", "db-1-2": "secondary", "db-1-3": "down" } as const;
const step = { do: "join" as const, on: ["db-1-3"] };

describe("mongodb: a member that has lost its data", () => {
  it("loses its vote before it starts, and regains it once it has all data", async () => {
    const { set, done } = servers(lost);
    await fast(() => joinReplicaSet(set, member("db-1-3"), step));
    deepEqual(done, [
      "votes 1 1 0",
      "start db-1-3",
      "db-1-3 has all data",
      "votes 1 1 1",
      'mark db-1-3 "hasHadData":true,"left":false',
    ]);
  });

  it("is not started while its vote cannot be removed", async () => {
    const { set, done } = servers(lost, { replSetReconfig: "CurrentConfigNotCommittedYet" });
    await rejects(
      fast(() => joinReplicaSet(set, member("db-1-3"), step)),
      /CurrentConfigNotCommittedYet/,
    );
    deepEqual(done, []);
  });

  it("does not initiate a second replica set while other members have data", async () => {
    const { set, done } = servers(lost);
    await rejects(
      initiateReplicaSet(set, member("db-1-3"), step),
      /cannot initiate a replica set while another of its members has data/,
    );
    deepEqual(done, []);
  });
});
