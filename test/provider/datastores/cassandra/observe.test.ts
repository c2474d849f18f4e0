import { deepEqual, equal } from "node:assert/strict";
import { renderCassandraYaml, renderRackProperties } from "../../../../provider/datastores/cassandra/configuration";
import { observeMemberStatus } from "../../../../provider/datastores/cassandra/observe";
import type { RunningStatus } from "../../../../provider/datastores/cassandra/status";
import { fast } from "../../../support/clock";
import { member } from "../../../support/cluster";
import { noQuorum, servers, type Server } from "./servers";

describe("observing a Cassandra member", () => {
  /** Observes db-1 while db-2 becomes `UN` after `seconds`. Returns db-2's status code, and whether the call waited. */
  async function seenAfter(seconds: number, first: Omit<Server, "letters">) {
    const { ring, second } = servers({ ...first, letters: "DN" });
    return fast(async () => {
      const began = Date.now();
      Object.defineProperty(second, "letters", { get: () => (Date.now() - began >= seconds * 1000 ? "UN" : "DN") });
      const status = (await observeMemberStatus(ring, member("db-1"))) as RunningStatus;
      return [status.ring["db-2"], Date.now() - began >= 1000 ? "waited" : "at once"];
    });
  }

  it("waits until the member sees a starting or newly started peer as up", async () => {
    deepEqual(await seenAfter(20, { mode: "STARTING", unit: "activating" }), ["UN", "waited"]);
    deepEqual(await seenAfter(20, { mode: "NORMAL", unit: "active" }), ["UN", "waited"]);
  });

  it("returns the last observation if the members never see each other", async () =>
    deepEqual(await seenAfter(Infinity, { mode: "NORMAL", unit: "active" }), ["DN", "waited"]));

  it("does not wait for a peer that is down or is replacing a lost member", async () => {
    deepEqual(await seenAfter(20, { mode: "", unit: "inactive" }), ["DN", "at once"]);
    deepEqual(await seenAfter(20, { mode: "JOINING", unit: "activating" }), ["DN", "at once"]);
  });

  it("reports a member as up even if it has no quorum to verify passwords", async () => {
    const { ring } = servers({ mode: "NORMAL", unit: "active", letters: "UN", answers: { cqlsh: noQuorum } });
    const status = (await observeMemberStatus(ring, member("db-2"))) as RunningStatus;
    equal(status.is, "up");
    equal(status.secured, false);
  });

  it("counts a missing retry service as a pending `configure` only on a member that answers", async () => {
    const observed = async (retry: string, nodetool: Server["answers"] = {}) => {
      const { ring, second } = servers({ mode: "NORMAL", unit: "active", letters: "UN" });
      const encoded = (text: string) => Buffer.from(text).toString("base64");
      const options = encoded(renderCassandraYaml(ring.spec, member("db-2"), ring.authority, [member("db-1")]));
      const rack = encoded(renderRackProperties(ring.spec.options, "db-2"));
      second.answers = { "retry=yes": `options=${options}\nrack=${rack}\n${retry}`, ...nodetool };
      const { is, configured } = (await observeMemberStatus(
        { ...ring, passive: true },
        member("db-2"),
      )) as RunningStatus;
      return [is, configured];
    };
    deepEqual(await observed("retry=yes"), ["up", true]);
    deepEqual(await observed(""), ["up", false]);
    deepEqual(await observed("", { "nodetool status": "--- failed: " }), ["silent", true]);
  });
});
