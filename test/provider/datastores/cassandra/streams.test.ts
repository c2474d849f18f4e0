import { deepEqual, doesNotReject } from "node:assert/strict";
import { readStreamProgress, waitForStreams } from "../../../../provider/datastores/cassandra/streams";

const netstats = `Mode: JOINING
Bootstrap 5a1c7c20-e13c-11f0-8f0e-1b2f6c1d0a11
    /198.18.2.205
        Receiving 4 files, 6442450944 bytes total. Already received 1 files (25.00%), 1073741824 bytes total (16.67%)
            shop/orders-0 1073741824/1073741824 bytes (100%) received from idx:0/198.18.2.205
    /198.18.2.164
        Receiving 2 files, 2097152 bytes total. Already received 1 files (50.00%), 1048576 bytes total (50.00%)
`;
const guestThat = (says: string) => ({ probe: async (command: string) => (command.includes("netstats") ? says : "") });

describe("the progress of a Cassandra member", () => {
  it("is the total of its streams with all other members", async () =>
    deepEqual(await readStreamProgress(guestThat(netstats) as never), {
      "MiB streamed": 1025,
      "MiB to stream in total": 6146,
    }));

  it("is empty if there are no streams", async () =>
    deepEqual(await readStreamProgress(guestThat("Mode: NORMAL\nNot sending any streams.\n") as never), {}));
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
