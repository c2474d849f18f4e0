import { deepEqual, equal, ok, throws } from "node:assert/strict";
import { upgradePaths as ofGalera } from "../../../provider/datastores/galera/upgrade/upgradePaths";
import { optionsSchema as optionsOfGalera } from "../../../provider/datastores/galera/options";
import { upgradePaths as ofRedis } from "../../../provider/datastores/redis/upgradePaths";
import {
  planMajorUpgrades,
  isOlderVersion,
  addUpgradeNotesToRebuilds,
  type UpgradePaths,
  type MemberVersions,
} from "../../../provider/planning/versions";
import { noServerChanges, type PendingServerChanges } from "../../../provider/planning/spec";

const all: Record<string, UpgradePaths> = { ...ofGalera, ...ofRedis };

describe("major versions", () => {
  it("are compared by number", () =>
    deepEqual(
      [
        isOlderVersion("9.1", "10.11"),
        isOlderVersion("10.11", "11.4"),
        isOlderVersion("11.4", "11.8"),
        isOlderVersion("11.8", "11.8"),
        isOlderVersion("11.8", "10.11"),
      ],
      [true, true, true, false, false],
    ));

  it("have documented upgrade paths that lead only to newer, valid versions", () => {
    for (const { document, to } of Object.values(all)) {
      ok(document.startsWith("https://"));
      for (const [from, others] of Object.entries(to))
        for (const other of others) {
          ok(isOlderVersion(from, other), `${from} to ${other}`);
          ok(optionsOfGalera.shape.version.safeParse(other).success, other);
        }
    }
  });
});

describe("planning major upgrades", () => {
  const hops: UpgradePaths = { document: "https://example.com", to: { "1.0": ["2.0"], "2.0": ["3.0"] } };
  const every: PendingServerChanges = { resize: {}, rebuild: { a: "next", b: "next" } };
  const planned = (wanted: string | undefined, a: MemberVersions, b: MemberVersions = a, pending = every) =>
    planMajorUpgrades(
      wanted,
      [
        ["a", a],
        ["b", b],
      ],
      pending,
      hops,
    );
  const is = (version: string): MemberVersions => ({ version, writtenBy: version });

  it("plans nothing if the version matches, is unknown or is not set", () => {
    for (const [wanted, status] of [
      ["1.0", is("1.0")],
      ["1.0", {}],
      [undefined, {}],
      [undefined, is("1.0")],
    ] as const)
      deepEqual(planned(wanted, status), {});
  });

  it("includes partly upgraded members, based on the version that wrote their data", () => {
    deepEqual(planned("2.0", is("1.0")), { a: { from: "1.0", to: "2.0" }, b: { from: "1.0", to: "2.0" } });
    deepEqual(planned("2.0", { writtenBy: "1.0" }, is("2.0"), noServerChanges), { a: { from: "1.0", to: "2.0" } });
    deepEqual(planned("2.0", { version: "2.0", writtenBy: "1.0" }, is("2.0"), noServerChanges), {
      a: { from: "1.0", to: "2.0" },
    });
    deepEqual(planned("2.0", { version: "1.0" }, is("2.0")), { a: { from: "1.0", to: "2.0" } });
  });

  it("allows a revert until the newer version has opened the data", () => {
    deepEqual(planned("1.0", { version: "2.0", writtenBy: "1.0" }, is("1.0")), {});
    throws(() => planned("1.0", is("2.0"), is("1.0")), {
      name: "Refused",
      message:
        /cannot downgrade a member whose data were opened by a newer version\. Seen: a has 2\.0 installed and data written by 2\.0; the desired version is 1\.0\. Way forward: set `version` to "2\.0"/,
    });
  });

  it("refuses an unsupported upgrade path and names the intermediate version", () =>
    throws(() => planned("3.0", is("1.0")), {
      message:
        /cannot upgrade between these major versions, because the vendor does not support that path\..*https:\/\/example\.com.*upgrade to "2\.0" first, or revert `version`/,
    }));

  it("requires a new image for members that do not have the version yet", () => {
    for (const wanted of ["1.0", "2.0"])
      throws(() => planned(wanted, is("1.0"), { version: "2.0", writtenBy: "1.0" }, noServerChanges), {
        message: /cannot change `version` without changing `image`.*Seen: (?:[ab] has|a, b have)/,
      });
  });

  it("refuses mixed versions, or packages that differ from the data, if `version` is not set", () => {
    throws(() => planned(undefined, is("1.0"), is("2.0")), {
      message: /must set `version`, because the members have different major versions.*set `version` to "2\.0"/,
    });
    throws(() => planned(undefined, { version: "1.0", writtenBy: "2.0" }, is("2.0"), noServerChanges), {
      message:
        /cannot downgrade a member whose data were opened by a newer version\. Seen: a has 1\.0 installed and data written by 2\.0/,
    });
    throws(() => planned(undefined, { version: "2.0", writtenBy: "1.0" }, is("1.0"), noServerChanges), {
      message: /cannot change `version` without changing `image`/,
    });
  });

  it("notes the upgrade beside the new image", () => {
    deepEqual(addUpgradeNotesToRebuilds(every, { a: { from: "1.0", to: "2.0" } }), {
      resize: {},
      rebuild: { a: "next, 1.0 to 2.0", b: "next" },
    });
    equal(addUpgradeNotesToRebuilds(noServerChanges, {}).rebuild.a, undefined);
  });
});
