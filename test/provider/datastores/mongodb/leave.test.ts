import { deepEqual, rejects } from "node:assert/strict";
import { removeAndStopMember } from "../../../../provider/datastores/mongodb/leave";
import { CommandFailed } from "../../../../provider/errors";
import { fast } from "../../../support/clock";
import { member } from "../../../support/cluster";
import { servers } from "./servers";

const whole = { "db-1-1": "primary", "db-1-2": "secondary", "db-1-3": "secondary" } as const;
const primaryLeaves = ({ set }: ReturnType<typeof servers>) =>
  fast(() => removeAndStopMember(set, member("db-1-1"), { do: "leave", on: ["db-1-1"] }));

describe("mongodb: a member of a shard that is removed", () => {
  /** Runs `leave` while the router lists these entries of `config.shards`. */
  function leaveWith(entries: object[]) {
    const { set, done } = servers(whole);
    const reply = JSON.stringify([{ ok: 1, cursor: { firstBatch: entries } }]);
    const probe = async (command: string) => (command.includes("mongosh") ? reply : "ActiveState=active");
    const guest = async (name: string) => ({ ...(await set.guest(name)), ...(name === "db-router-1" && { probe }) });
    const cluster = { ...set, guest, spec: { ...set.spec, members: [member("db-router-1")] } };
    return {
      done,
      step: fast(() =>
        removeAndStopMember(cluster, member("db-1-1"), { do: "leave", on: ["db-1-1"], argument: "shard" }),
      ),
    };
  }

  it("keeps running while its shard is still draining", async () => {
    const { done, step } = leaveWith([{ _id: "db-1", draining: true }, { _id: "db-2" }]);
    await rejects(step, /shard db-1 is still part of the cluster/);
    deepEqual(done, []);
  });

  it("stops once the cluster no longer lists its shard", async () => {
    const { done, step } = leaveWith([{ _id: "db-2" }]);
    await step;
    deepEqual(done, ['mark db-1-1 "hasHadData":true,"left":true', "stop db-1-1"]);
  });
});

describe("mongodb: a primary that leaves", () => {
  it("steps down, is removed from its set, is marked, and only then stops", async () => {
    const shard = servers(whole);
    await primaryLeaves(shard);
    deepEqual(shard.done, [
      "db-1-1 steps down",
      "votes 1 1",
      'mark db-1-1 "hasHadData":true,"left":true',
      "stop db-1-1",
    ]);
  });

  it("stays while no other member can take over", async () => {
    const shard = servers(whole, { replSetStepDown: "ExceededTimeLimit" });
    await rejects(primaryLeaves(shard), /another member to take over as primary from db-1-1/);
    deepEqual(shard.done, []);
  });

  it("stays, and does not wait, once the connection to another voter is lost", async () => {
    const { set, done } = servers(whole);
    const probe = (command: string) => Promise.reject(new CommandFailed("db-1-3", command, null, "Not connected"));
    const guest = async (name: string) => ({ ...(await set.guest(name)), ...(name === "db-1-3" && { probe }) });
    await rejects(primaryLeaves({ set: { ...set, guest }, done }), { name: "Error", message: /connection was lost/ });
    deepEqual(done, []);
  });

  it("stays while another voter is down", async () => {
    const shard = servers({ ...whole, "db-1-3": "down" });
    await rejects(primaryLeaves(shard), /db-1-3 is not responding \(MongoDB is inactive\)/);
    deepEqual(shard.done, []);
  });
});
