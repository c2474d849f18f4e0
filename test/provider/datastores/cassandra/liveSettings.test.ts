import { deepEqual } from "node:assert/strict";
import { renderCassandraYaml, parseSettings } from "../../../../provider/datastores/cassandra/configuration";
import { liveSettingCommands, liveSettingArgs } from "../../../../provider/datastores/cassandra/liveSettings";
import { optionsSchema } from "../../../../provider/datastores/cassandra/options";

describe("a setting that Cassandra takes while it runs", () => {
  it("is given by `nodetool` in its own unit", () => {
    deepEqual(liveSettingArgs("compaction_throughput", "32MiB/s"), ["setcompactionthroughput", "32"]);
    deepEqual(liveSettingArgs("hinted_handoff_throttle", "2MiB"), ["sethintedhandoffthrottlekb", "2048"]);
    deepEqual(liveSettingArgs("max_hint_window", "1d"), ["setmaxhintwindow", "86400000"]);
    deepEqual(liveSettingArgs("write_request_timeout", undefined), ["settimeout", "write", "2000"]);
  });

  it("waits for a restart where `nodetool` cannot say the value, or has no word for the setting", () => {
    deepEqual(liveSettingArgs("compaction_throughput", "500KiB/s"), undefined);
    deepEqual(liveSettingArgs("compaction_throughput", { size: 1 }), undefined);
    deepEqual(liveSettingArgs("concurrent_reads", 64), undefined);
  });

  it("is told to a server only where its file says otherwise, and with its default where it is taken out", () => {
    const member = { name: "shop-1", address: "192.0.2.1", server: "s", volume: "v" };
    const fileWith = (configuration: object) => {
      const given = optionsSchema.parse({ racks: ["az1"], configuration });
      const spec = { owner: { project: "p", stack: "s", cluster: "shop" }, members: [member], options: given };
      return parseSettings(renderCassandraYaml(spec, member, { certificate: "CERTIFICATE" }, [member]));
    };
    const file = fileWith({ compaction_throughput: "32MiB/s", read_request_timeout: "8s" });
    deepEqual(liveSettingCommands(file, fileWith({ read_request_timeout: "8000ms", concurrent_reads: 64 })), [
      ["setcompactionthroughput", "64"],
    ]);
    const byHand = "compaction_throughput: 16MiB/s\nread_request_timeout: [\n";
    deepEqual(liveSettingCommands(parseSettings(byHand), file), [
      ["setcompactionthroughput", "32"],
      ["settimeout", "read", "8000"],
    ]);
    deepEqual(liveSettingCommands(fileWith({}), file), [
      ["setcompactionthroughput", "32"],
      ["settimeout", "read", "8000"],
    ]);
  });
});
