import { deepEqual, equal, ok, throws } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { globSync } from "glob";
import { parse } from "yaml";
import { programs, describeUnmetNeeds } from "../../../tools/tests/needs";
import { select } from "../../../tools/tests/select";
import { tiers } from "../../../tools/tests/tiers";

const filesRunBy = (command: string, ...names: string[]) =>
  select(command, names).flatMap(({ jobs }) =>
    jobs.flatMap(({ args }) => args.filter((arg) => /\.test\.ts$/.test(arg))),
  );

describe("the test tiers", () => {
  it("contain every test file exactly once", () =>
    deepEqual(
      [...filesRunBy("test"), ...filesRunBy("e2e"), ...filesRunBy("full", "full")].sort(),
      globSync("test/**/*.test.ts").sort(),
    ));

  it("name no file that does not exist", () => {
    for (const pattern of tiers.flatMap(({ files }) => files))
      ok(globSync(`test/${pattern}.test.ts`).length > 0, pattern);
  });

  it("can be run by file or by datastore", () => {
    deepEqual(filesRunBy("test", "./test/importRules.test.ts"), ["test/importRules.test.ts"]);
    deepEqual(filesRunBy("e2e", "redis"), ["test/e2e/redis.test.ts"]);
  });

  it("refuse an unknown name, and list the known ones", () => {
    throws(
      () => select("e2e", ["galera"]),
      /use one of cassandra, mariadb, mongodb-replica-set, mongodb, percona, redis, vertica$/,
    );
    throws(() => select("test", ["units"]), /units is neither a test file nor a tier \(.*unit/);
  });

  it("name the programs that they lack", () =>
    equal(describeUnmetNeeds([programs("sh", "no-such-program")]), "it needs no-such-program"));

  it("have each end-to-end suite in the scheduled workflow", () => {
    const { datastore } = parse(readFileSync(".github/workflows/e2e.yml", "utf8")).jobs.e2e.strategy.matrix;
    deepEqual(filesRunBy("e2e", ...datastore), filesRunBy("e2e"));
  });
});
