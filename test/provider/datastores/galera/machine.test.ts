import { deepEqual, equal } from "node:assert/strict";
import { selectMembersForPreflight } from "../../../../provider/core/predict";
import { model } from "../../../../provider/datastores/galera/model";
import { hostRequirements } from "../../../../provider/datastores/galera/requirements";
import { sight } from "./model";

describe("the host requirements of a Galera member", () => {
  const of = (configuration: Record<string, string | number | boolean>) =>
    hostRequirements({ vendor: "mariadb", configuration });

  for (const [configuration, mib] of [
    [{}, 128 + 256],
    [{ innodb_buffer_pool_size: "4G" }, 4096 + 256],
    [{ "innodb-buffer-pool-size": "512m" }, 512 + 256],
    [{ Loose_innodb_buffer_pool_size: 1073741824 }, 1024 + 256],
    [{ innodb_buffer_pool_size: "plenty" }, 256],
  ] as [Record<string, string>, number][])
    it(`for ${JSON.stringify(configuration)} are ${mib} MiB of memory`, () => equal(of(configuration).memory.mib, mib));

  for (const [configuration, wanted] of [
    [{}, 4161],
    [{ max_connections: "5000" }, 25_000],
    [{ table_open_cache: "20000" }, 40_161],
    [{ open_files_limit: "65536", max_connections: "500" }, 65_536],
  ] as [Record<string, string>, number][])
    it(`for ${JSON.stringify(configuration)} are ${wanted} files`, () => equal(of(configuration).files.wanted, wanted));
});

describe("the new hosts of a Galera cluster", () => {
  const of = (...words: string[]) => {
    const observed = Object.fromEntries(words.map((word, index) => [`db-${index + 1}`, sight(word, words.length)]));
    return selectMembersForPreflight(model, ["db-1", "db-2", "db-3"], observed);
  };

  for (const [what, words, expected] of [
    [
      "are all members of a new cluster",
      ["blank", "blank", "blank"],
      { "db-1": "error", "db-2": "error", "db-3": "error" },
    ],
    [
      "include members whose image already has the packages",
      ["ready,unmounted,unconfigured", "blank", "blank"],
      { "db-1": "error", "db-2": "error", "db-3": "error" },
    ],
    ["include added members", ["synced", "synced", "blank"], { "db-3": "error" }],
    ["exclude existing members, whether running or down", ["synced", "whole", "ready"], {}],
    [
      "get only warnings if a replaced server has existing data",
      ["synced", "synced", "whole,uninstalled,unmounted,unconfigured"],
      { "db-3": "warning" },
    ],
    [
      "get only warnings if the member's data vanished",
      ["synced", "synced", "emptied,unmounted,unconfigured"],
      { "db-3": "warning" },
    ],
    ["are none while a cluster that has data is down", ["whole", "whole", "blank"], {}],
    ["are none while a member is starting and none is running", ["starting", "blank", "blank"], {}],
    ["are none while a leaving member may have the newest data", ["blank", "blank", "blank", "whole"], {}],
    [
      "include the unprepared members of a creation interrupted after the bootstrap",
      ["synced/1,unsecured", "ready", "blank"],
      { "db-3": "error" },
    ],
  ] as [string, string[], Record<string, string>][])
    it(what, () => deepEqual(of(...words), expected));
});
