import { deepEqual } from "node:assert/strict";
import { renderCassandraYaml, parseCassandraYaml } from "../../../../provider/datastores/cassandra/configuration";
import { nodetoolArgsForChanges, nodetoolArgsForSetting } from "../../../../provider/datastores/cassandra/liveSettings";
import { optionsSchema } from "../../../../provider/datastores/cassandra/options";

describe("a Cassandra setting that can be changed at runtime", () => {
  it("is converted to the unit that `nodetool` expects", () => {
    deepEqual(nodetoolArgsForSetting("compaction_throughput", "32MiB/s"), ["setcompactionthroughput", "32"]);
    deepEqual(nodetoolArgsForSetting("hinted_handoff_throttle", "2MiB"), ["sethintedhandoffthrottlekb", "2048"]);
    deepEqual(nodetoolArgsForSetting("max_hint_window", "1d"), ["setmaxhintwindow", "86400000"]);
    deepEqual(nodetoolArgsForSetting("write_request_timeout", undefined), ["settimeout", "write", "2000"]);
  });

  it("needs a restart if `nodetool` cannot express the value or has no command for the setting", () => {
    deepEqual(nodetoolArgsForSetting("compaction_throughput", "500KiB/s"), undefined);
    deepEqual(nodetoolArgsForSetting("compaction_throughput", { size: 1 }), undefined);
    deepEqual(nodetoolArgsForSetting("concurrent_reads", 64), undefined);
  });

  it("is applied only if the server's file differs, and is reset to its default when removed", () => {
    const member = { name: "shop-1", address: "192.0.2.1", server: "s", volume: "v" };
    const fileWith = (configuration: object) => {
      const given = optionsSchema.parse({ racks: ["az1"], configuration });
      const spec = { owner: { project: "p", stack: "s", cluster: "shop" }, members: [member], options: given };
      return parseCassandraYaml(renderCassandraYaml(spec, member, { certificate: "CERTIFICATE" }, [member]));
    };
    const file = fileWith({ compaction_throughput: "32MiB/s", read_request_timeout: "8s" });
    deepEqual(nodetoolArgsForChanges(file, fileWith({ read_request_timeout: "8000ms", concurrent_reads: 64 })), [
      ["setcompactionthroughput", "64"],
    ]);
    const byHand = "compaction_throughput: 16MiB/s\nread_request_timeout: [\n";
    deepEqual(nodetoolArgsForChanges(parseCassandraYaml(byHand), file), [
      ["setcompactionthroughput", "32"],
      ["settimeout", "read", "8000"],
    ]);
    deepEqual(nodetoolArgsForChanges(fileWith({}), file), [
      ["setcompactionthroughput", "32"],
      ["settimeout", "read", "8000"],
    ]);
  });
});
