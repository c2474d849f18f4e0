import { deepEqual, doesNotReject, equal } from "node:assert/strict";
import { createProgressMeter } from "../../../../provider/datastores/cassandra/progress";
import { readOperationMode, waitForStreams } from "../../../../provider/datastores/cassandra/streams";

const netstats = `Mode: JOINING
Bootstrap 5a1c7c20-e13c-11f0-8f0e-1b2f6c1d0a11
    /198.18.2.205
        Receiving 4 files, 6442450944 bytes total. Already received 1 files (25.00%), 1073741824 bytes total (16.67%)
            shop/orders-0 1073741824/1073741824 bytes (100%) received from idx:0/198.18.2.205
    /198.18.2.164
        Receiving 2 files, 2097152 bytes total. Already received 1 files (50.00%), 1048576 bytes total (50.00%)
`;
const guestThat = (says: string) => ({ probe: async (command: string) => (command.includes("netstats") ? says : "") });

const compactionstats = (done: number) => `pending tasks 2
id                                   compaction type keyspace table  completed total   unit  progress
7a1c7c20-e13c-11f0-8f0e-1b2f6c1d0a11 Compaction      shop     orders ${done * 9}     9999999 bytes 1.00%
8a1c7c20-e13c-11f0-8f0e-1b2f6c1d0a11 Validation      shop     orders ${done}      9999999 bytes 1.00%
`;

describe("the progress of a Cassandra member", () => {
  function meter() {
    const says = { netstats: "", compactionstats: "" };
    const probe = async (_: string, query: string) =>
      `ok ${Buffer.from(says[query.trim() as "netstats"]).toString("base64")}`;
    return { says, measure: createProgressMeter({ name: "db-1", probe } as never) };
  }

  it("is the total of its streams, including those that have ended", async () => {
    const { says, measure } = meter();
    says.netstats = netstats;
    deepEqual(await measure(), { "KiB streamed": 1025 * 1024 });
    says.netstats = netstats.replace("Bootstrap 5", "Repair 6");
    deepEqual(await measure(), { "KiB streamed": 2050 * 1024 });
  });

  it("includes a validation, but not the compactions that clients cause", async () => {
    const { says, measure } = meter();
    deepEqual(await measure(), {});
    says.compactionstats = compactionstats(4096);
    deepEqual(await measure(), { "KiB processed": 4 });
  });
});

describe("the mode of a Cassandra 4.1 server", () => {
  const modeOf = (mode: string, lastLine: string) =>
    readOperationMode({
      probe: async (command: string) => (command.includes("journalctl") ? lastLine : `Mode: ${mode}\n`),
    } as never);

  it("shows a failure that only its log has", async () => {
    equal(await modeOf("JOINING", "WARN Some data streaming failed. Use nodetool to check"), "JOINING_FAILED");
    equal(await modeOf("LEAVING", "ERROR Error while decommissioning node"), "DECOMMISSION_FAILED");
  });

  it("shows none once the operation has begun again", async () =>
    equal(await modeOf("LEAVING", "INFO LEAVING: sleeping 30000 ms for batch processing"), "LEAVING"));
});

describe("the wait for a Cassandra member's streams", () => {
  it("is not held up by the empty plan that a removal leaves behind", async () => {
    const left = `Mode: NORMAL
Restore replica count c7c99e60-00d5-11f2-b273-0fb522f8c39c
Read Repair Statistics:
Attempted: 0
Pool Name                    Active   Pending      Completed   Dropped
Large messages                  n/a         0            117         0
`;
    await doesNotReject(waitForStreams(guestThat(left) as never));
  });
});
