import { match, rejects } from "node:assert/strict";
import { describeDonorErrors } from "../../../../provider/datastores/galera/join/transfer";
import { loopback, type Loopback } from "./loopback";

describe("a real Galera donor", function () {
  this.timeout(120_000);
  let members: Loopback;

  before(async function () {
    if (process.getuid?.() !== 0) this.skip();
    members = await loopback(["db-1", "db-2"]);
    members.limitFiles("db-1", 150);
    await members.start("db-1", ["--table-open-cache=50", "--max-connections=10", "--innodb-open-files=50"]);
  });
  after(() => members?.end());

  it("reports that its limit of open files is too low, and transfers its data once the limit is raised", async () => {
    await members.sql(
      "db-1",
      "CREATE DATABASE many; CREATE TABLE many.parts (a INT) PARTITION BY HASH (a) PARTITIONS 250",
    );
    await rejects(members.start("db-2"));
    match(
      await describeDonorErrors(members.guest("db-1"), 1),
      /^\. The donor db-1 logged: .*Too many open files.*Way forward: change `restartTrigger`/,
    );
    await members.stop("db-1");
    members.limitFiles("db-1");
    await members.start("db-1", ["--wsrep-new-cluster"]);
    await members.start("db-2");
  });
});
