import { equal, match, rejects } from "node:assert/strict";
import { configureMember } from "../../../../provider/datastores/cassandra/prepare";
import { newAuthority } from "../../../../provider/security/certificates";
import { member } from "../../../support/cluster";
import { servers } from "./servers";

describe("a heap that is larger than the memory of a Cassandra member", () => {
  it("is refused before anything is written, unless a larger flavor comes with it", async () => {
    const { ring, done } = servers({ mode: "", unit: "inactive", answers: { MemTotal: "2097152\n" } });
    ring.spec.options.heap = "4G";
    ring.authority = await newAuthority("db");
    const step = { do: "configure" as const, on: ["db-2"] };
    await rejects(configureMember(ring, member("db-2"), step), /heap is 4G, and db-2 has 2048 MiB/);
    equal(done(), "");
    const pending = async () => ({ resize: { "db-2": "m1.large" }, rebuild: {} });
    await configureMember({ ...ring, pendingServerChanges: pending }, member("db-2"), step);
    match(done(), /MAX_HEAP_SIZE=4G HEAP_NEWSIZE=1024M/);
  });
});

describe("an option that determines Cassandra's data placement", () => {
  const step = { do: "configure" as const, on: ["db-2"] };
  const answers = { "rack.properties": "dc=dc1\nrack=az1\n", "/run/datastores/options": "num_tokens: 16\n" };
  const changes = [
    [{ numTokens: 4 }, /`numTokens`.*db-2 runs with 16, but the new value is 4/],
    [{ dataCenter: "dc2" }, /`dataCenter`.*db-2 runs with dc1, but the new value is dc2/],
    [{ racks: ["az1", "az2"] }, /`availabilityZones`.*db-2 runs with az1, but the new value is az2/],
  ] as const;

  it("cannot be changed while the server runs", async () => {
    for (const [change, refusal] of changes) {
      const { ring, done } = servers({ mode: "NORMAL", unit: "active", answers });
      Object.assign(ring.spec.options, change);
      await rejects(configureMember(ring, member("db-2"), step), refusal);
      equal(done(), "");
    }
  });

  it("can be reverted if the server failed to start with it", async () => {
    const { ring, done } = servers({ mode: "", unit: "failed", answers });
    ring.spec.options.numTokens = 4;
    ring.authority = await newAuthority("db");
    await configureMember(ring, member("db-2"), step);
    match(done(), /num_tokens: 4/);
  });
});
