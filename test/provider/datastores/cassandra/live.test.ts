import { deepEqual } from "node:assert/strict";
import { optionsText, settingsIn } from "../../../../provider/datastores/cassandra/configuration";
import { liveChanges, liveWords } from "../../../../provider/datastores/cassandra/live";
import { options } from "../../../../provider/datastores/cassandra/options";

describe("a setting that Cassandra takes while it runs", () => {
  it("is given by `nodetool` in its own unit", () => {
    deepEqual(liveWords("compaction_throughput", "32MiB/s"), ["setcompactionthroughput", "32"]);
    deepEqual(liveWords("hinted_handoff_throttle", "2MiB"), ["sethintedhandoffthrottlekb", "2048"]);
    deepEqual(liveWords("max_hint_window", "1d"), ["setmaxhintwindow", "86400000"]);
    deepEqual(liveWords("write_request_timeout", undefined), ["settimeout", "write", "2000"]);
  });

  it("waits for a restart where `nodetool` cannot say the value, or has no word for the setting", () => {
    deepEqual(liveWords("compaction_throughput", "500KiB/s"), undefined);
    deepEqual(liveWords("compaction_throughput", { size: 1 }), undefined);
    deepEqual(liveWords("concurrent_reads", 64), undefined);
  });

  it("is told to a server only where its file says otherwise, and with its default where it is taken out", () => {
    const member = { name: "shop-1", address: "192.0.2.1", server: "s", volume: "v" };
    const fileWith = (configuration: object) => {
      const given = options.parse({ racks: ["az1"], configuration });
      const spec = { owner: { project: "p", stack: "s", cluster: "shop" }, members: [member], options: given };
      return settingsIn(optionsText(spec, member, { certificate: "CERTIFICATE" }, [member]));
    };
    const file = fileWith({ compaction_throughput: "32MiB/s", read_request_timeout: "8s" });
    deepEqual(liveChanges(file, fileWith({ read_request_timeout: "8000ms", concurrent_reads: 64 })), [
      ["setcompactionthroughput", "64"],
    ]);
    const byHand = "compaction_throughput: 16MiB/s\nread_request_timeout: [\n";
    deepEqual(liveChanges(settingsIn(byHand), file), [
      ["setcompactionthroughput", "32"],
      ["settimeout", "read", "8000"],
    ]);
    deepEqual(liveChanges(fileWith({}), file), [
      ["setcompactionthroughput", "32"],
      ["settimeout", "read", "8000"],
    ]);
  });
});
