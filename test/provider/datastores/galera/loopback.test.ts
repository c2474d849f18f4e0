import { equal, ok } from "node:assert/strict";
import execa from "execa";
import { waitUntil } from "../../../../provider/waiting";
import { loopback, type Loopback } from "./loopback";

describe("real Galera members that are killed during a state transfer", function () {
  this.timeout(120_000);
  let members: Loopback;

  before(async function () {
    if (process.getuid?.() !== 0) this.skip();
    members = await loopback(["db-1", "db-2"]);
  });
  after(() => members?.end());

  it("leave no listener that would receive the data of the next test's donor", async () => {
    await members.start("db-1");
    members.begin("db-2");
    await waitUntil(
      "the transfer to begin",
      { seconds: 60 },
      async () => members.log("db-1").includes("SST started on donor") || "it has not",
    );
    const port = /TCP-LISTEN:(\d+)/.exec(members.log("db-2"))?.[1];
    ok(port, members.log("db-2"));
    await members.end();
    equal((await execa("ss", ["--no-header", "--listening", "--tcp", `sport = :${port}`])).stdout, "");
  });
});
