import { equal, match } from "node:assert/strict";
import { checkConfigurationChange } from "../../../../provider/datastores/galera/settings/initialization";
import type { Options } from "../../../../provider/datastores/galera/options";

describe("an option that counts when data are first made", () => {
  const change = (was: Options["configuration"], wanted: Options["configuration"]) =>
    checkConfigurationChange({ configuration: was }, { configuration: wanted });

  it("of a cluster that has data is refused, by name and with what its data have", () => {
    match(
      change({}, { innodb_page_size: "32K" })!,
      /^configuration\.innodb_page_size cannot change, because the data was initialized with the value 16384\. Revert it/,
    );
    match(
      change({ "lower-case-table-names": 1 }, {})!,
      /^configuration\.lower_case_table_names .* initialized with the value 1\./,
    );
  });

  it("may be said in other words", () => {
    equal(change({}, { "loose-innodb-page-size": 16384 }), undefined);
    equal(change({ innodb_page_size: "32K" }, { innodb_page_size: "32768", max_connections: 5 }), undefined);
    equal(change({}, { lower_case_table_names: false }), undefined);
  });
});
