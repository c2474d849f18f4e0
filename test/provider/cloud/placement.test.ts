import { deepEqual } from "node:assert/strict";
import { findPlacementViolations, readPlacements, type ServerPlacement } from "../../../provider/cloud/placement";
import { member } from "../../support/cluster";

const names = ["db-1", "db-2", "db-3"];
/** `a/az1` means host a in zone az1. */
const at = (...words: (string | undefined)[]): Record<string, ServerPlacement | undefined> =>
  Object.fromEntries(
    names.map((name, index) => {
      const [host = "", zone] = words[index]?.split("/") ?? [];
      return [name, words[index] === undefined ? undefined : { host, zone }];
    }),
  );

describe("server placement", () => {
  for (const [what, places, asked, ...warnings] of [
    [
      "accepts servers on separate hosts",
      at("a/az1", "b/az2", "c/az3"),
      { locality: "anti-affinity", availabilityZones: ["az1", "az2", "az3"] },
    ],
    [
      "warns of two servers on one host despite anti-affinity",
      at("a", "b", "a"),
      { locality: "soft-anti-affinity" },
      "locality soft-anti-affinity: db-1, db-3 are on one host: it takes all of them along when it fails",
    ],
    [
      "warns of two servers on one host by default",
      at("a", "a", "b"),
      {},
      "locality soft-anti-affinity: db-1, db-2 are on one host: it takes all of them along when it fails",
    ],
    ["accepts servers on one host with affinity", at("a", "a", "a"), { locality: "affinity" }],
    [
      "warns of servers on two hosts despite affinity",
      at("a", "b", "a"),
      { locality: "soft-affinity" },
      "locality soft-affinity: db-1, db-2, db-3 are on 2 hosts, not on one",
    ],
    [
      "warns of servers in one zone if two zones were requested",
      at("a/az1", "b/az1", "c/az1"),
      { availabilityZones: ["az1", "az2"] },
      "availabilityZones: db-1, db-2, db-3 are all in the zone az1",
    ],
    ["accepts servers in the only requested zone", at("a/az1", "b/az1", "c/az1"), { availabilityZones: ["az1"] }],
    [
      "checks the known placements if some are unknown",
      at("a/az1", undefined, "a/az1"),
      { availabilityZones: ["az1", "az2"] },
      "locality soft-anti-affinity: db-1, db-3 are on one host: it takes all of them along when it fails",
    ],
    ["does not warn if no placement is known", at(undefined, undefined, undefined), {}],
    ["ignores servers that have no host", at("", "", ""), {}],
  ] as [string, Record<string, ServerPlacement>, object, ...string[]][])
    it(what, () =>
      deepEqual(
        findPlacementViolations(names, places, asked),
        warnings.map(
          (warning) =>
            `${warning}. To have one moved, name it in \`replace\` and run \`pulumi up\`: Nova chooses anew where its server is`,
        ),
      ),
    );

  it("is checked separately for each server group", () => {
    const on = (host: string) => ({ host });
    deepEqual(
      findPlacementViolations(
        ["db-1-1", "db-1-2", "db-2-1"],
        { "db-1-1": on("a"), "db-1-2": on("b"), "db-2-1": on("a") },
        {},
      ),
      [],
    );
  });

  it("is read for each server, and is unknown if the lookup fails", async () => {
    deepEqual(
      await readPlacements([member("db-1"), member("db-2")], async (server) => {
        if (server === "server-of-db-2") throw new Error("404");
        return { host: "a" };
      }),
      { "db-1": { host: "a" }, "db-2": undefined },
    );
  });
});
