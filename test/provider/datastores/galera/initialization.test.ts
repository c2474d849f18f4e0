import { equal, match } from "node:assert/strict";
import { checkImmutableSettingsUnchanged } from "../../../../provider/datastores/galera/settings/initialization";
import type { Options } from "../../../../provider/datastores/galera/options";

describe("an option that is fixed when the data is initialized", () => {
  const change = (was: Options["configuration"], wanted: Options["configuration"]) =>
    checkImmutableSettingsUnchanged({ configuration: was }, { configuration: wanted });

  it("cannot change, and the error names the option and its initial value", () => {
    match(
      change({}, { innodb_page_size: "32K" })!,
      /^configuration\.innodb_page_size cannot change, because the data was initialized with the value 16384\. Revert it/,
    );
    match(
      change({ "lower-case-table-names": 1 }, {})!,
      /^configuration\.lower_case_table_names .* initialized with the value 1\./,
    );
  });

  it("may be spelled differently", () => {
    equal(change({}, { "loose-innodb-page-size": 16384 }), undefined);
    equal(change({ innodb_page_size: "32K" }, { innodb_page_size: "32768", max_connections: 5 }), undefined);
    equal(change({}, { lower_case_table_names: false }), undefined);
  });
});
