import { deepEqual, equal, match } from "node:assert/strict";
import { regionProblems } from "../../../cli/regionProblems";
import { preferSameRegion } from "../../../provider/datastores/galera/join/donors";
import { segmentOf, withImpliedProviderOptions } from "../../../provider/datastores/galera/settings/implied";

const member = (name: string, region: string) => ({ name, region, address: "", server: "", volume: "" });
const members = [member("db-1", "A"), member("db-2", "B"), member("db-3", "A"), member("db-4", "B")];

describe("members in several regions", () => {
  it("get a Galera segment for each region, even if two names give the same number", () => {
    const many = Array.from({ length: 60 }, (_, index) => member(`db-${index}`, `region-${index}`));
    equal(new Set(many.map((each) => segmentOf(each, many))).size, 60);
    equal(segmentOf(members[0]!, members), segmentOf(members[2]!, [members[2]!]));
  });

  it("get Galera's timeouts for a wide area, unless the user sets one of them", () => {
    const keys = (given: [string, string][]) =>
      withImpliedProviderOptions(given, { spansRegions: true } as never).join(" ");
    match(keys([]), /evs.suspect_timeout,PT10S/);
    equal(
      keys([["evs.inactive_timeout", "PT8S"]]),
      "evs.send_window,512 evs.user_send_window,256 evs.inactive_timeout,PT8S",
    );
  });

  it("prefer a Galera donor in their own region", () => {
    const donors = (candidates: string[]) =>
      preferSameRegion({ spec: { members }, leaving: [] } as never, members[3]!, candidates);
    deepEqual([donors(["db-1", "db-2", "db-3"]), donors(["db-1", "db-3"])], [["db-2"], ["db-1", "db-3"]]);
  });

  it("are reported by region if none of them responds, unless no region does", () => {
    const report = (...reached: string[]) =>
      regionProblems({ members } as never, (name) => reached.includes(name))
        .map(({ what }) => what)
        .join();
    match(report("db-1"), /^no member in B can be reached/);
    deepEqual([report("db-1", "db-4"), report()], ["", ""]);
  });
});
