import { equal } from "node:assert/strict";
import { statementWithoutValues } from "../../../../provider/datastores/galera/report/slowWrites";

describe("a slow write on a Galera member", () => {
  for (const [statement, words] of [
    ["update shop.big set b = 'very secret', a = a + 1", "update shop.big"],
    ["UPDATE `my shop`.`big` AS t SET t.b = 1", "UPDATE `my shop`.`big` AS t"],
    ["/* by 'ann' */ DELETE FROM sessions WHERE token = 'very secret'", "DELETE FROM sessions"],
    ["INSERT INTO t VALUES (1, 'very secret')", "INSERT INTO t"],
    ["insert into t(a) select 'very secret'", "insert into t"],
    ["'very secret'", "a write"],
    ["", "a write"],
  ] as const)
    it(`is named without its values: ${words}`, () => equal(statementWithoutValues(statement), words));
});
