import { deepEqual, match } from "node:assert/strict";
import { findUnknownSettings } from "../../../../provider/datastores/cassandra/unknownSettings";

describe("the names of Cassandra's settings", () => {
  it("are reported if unknown, with a suggestion for a typo", () => {
    const wanted = { version: "5.0" };
    deepEqual(findUnknownSettings(["concurrent_reads", "compaction_throughput_mb_per_sec"], wanted), []);
    deepEqual(findUnknownSettings(["concurrent_reads"], {}), []);
    const [misspelt, strange] = findUnknownSettings(["concurent_reads", "quantum_reads"], wanted);
    match(misspelt!.why, /Did you mean concurrent_reads\?/);
    match(strange!.why, /is not a known Cassandra 5\.0 setting/);
  });
});
