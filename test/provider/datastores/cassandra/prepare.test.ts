import { equal, match, rejects } from "node:assert/strict";
import { configure } from "../../../../provider/datastores/cassandra/prepare";
import { newAuthority } from "../../../../provider/security/certificates";
import { member } from "../../../support/cluster";
import { servers } from "./servers";

describe("a heap that is larger than the memory of a Cassandra member", () => {
  it("is refused before anything is written, unless a larger flavor comes with it", async () => {
    const { ring, done } = servers({ mode: "", unit: "inactive", answers: { MemTotal: "2097152\n" } });
    ring.want.options.heap = "4G";
    ring.authority = await newAuthority("db");
    const step = { do: "configure" as const, on: ["db-2"] };
    await rejects(configure(ring, member("db-2"), step), /heap is 4G, and db-2 has 2048 MiB/);
    equal(done(), "");
    const due = async () => ({ resize: { "db-2": "m1.large" }, rebuild: {} });
    await configure({ ...ring, due }, member("db-2"), step);
    match(done(), /MAX_HEAP_SIZE=4G HEAP_NEWSIZE=1024M/);
  });
});
