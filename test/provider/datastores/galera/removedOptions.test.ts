import { deepEqual } from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { versionDependentSettings } from "../../../../provider/datastores/galera/upgrade/versionDefaults";
import { isRemovedOption } from "../../../../provider/datastores/galera/settings/removedOptions";
import { help, type Version } from "./versions";

/** Defaults that differ between the two versions, but do not affect the rows and tables that a statement creates. */
const harmless = [
  // Query planning and table statistics.
  ...[
    "histogram_type",
    "optimizer_adjust_secondary_key_costs",
    "optimizer_switch",
    "innodb_prefix_index_cluster_optimization",
  ],
  // The location and format of a member's local files.
  ...["innodb_doublewrite", "innodb_undo_tablespaces", "character_sets_dir", "lc_messages_dir"],
  // Client session tracking and transport.
  ...["session_track_system_variables", "ssl"],
  ...[
    "performance_schema_max_statement_classes",
    "version",
    "version_comment",
    "version_source_revision",
    "version_ssl_library",
  ],
];

describe("galera: the options of MariaDB 10.11 and 11.8", function () {
  this.timeout(120_000);
  const said = new Map<Version, Map<string, string>>();
  const folder = mkdtempSync(join(tmpdir(), "options-"));
  after(() => rmSync(folder, { recursive: true, force: true }));

  before(async () => {
    for (const version of ["10.11", "11.8"] as const) {
      const { stdout } = await help(version, folder);
      const lines = stdout.slice(stdout.indexOf("\nVariables (--")).split("\n").slice(3);
      said.set(
        version,
        new Map(
          lines.slice(0, lines.indexOf("")).map((line) => {
            const [key = "", value = ""] = line.split(/\s+(.*)/);
            return [key.replaceAll("-", "_"), value.trim()];
          }),
        ),
      );
    }
  });

  it("aligns each differing default while versions are mixed, unless it is harmless", () => {
    const [was, is] = [said.get("10.11")!, said.get("11.8")!];
    const differing = [...is.keys()].filter((key) => was.has(key) && was.get(key) !== is.get(key));
    deepEqual(
      differing.filter((key) => !versionDependentSettings.includes(key) && !harmless.includes(key)),
      [],
    );
  });

  it("knows in advance which options the newer version rejects", async () => {
    const [was, is] = [said.get("10.11")!, said.get("11.8")!];
    const gone = [...was.keys()].filter((key) => !is.has(key));
    const refused: string[] = [];
    for (const key of gone) {
      const { stderr } = await help("11.8", folder, [`--${key}${was.get(key) === "FALSE" ? "" : "=1"}`]);
      if (/unknown (variable|option)/.test(stderr)) refused.push(key);
    }
    deepEqual(
      gone.filter((key) => isRemovedOption(key, "11.8")),
      refused,
    );
    deepEqual(
      refused.length > 0 &&
        refused.every((key) => !isRemovedOption(key, "10.11") && !isRemovedOption(`loose-${key}`, "11.8")),
      true,
    );
  });

  it("uses no option in the template that either version has removed", () => {
    const template = readFileSync(
      join(__dirname, "../../../../provider/datastores/galera/templates/datastore.cnf.ejs"),
      "utf8",
    );
    const own = template
      .slice(0, template.indexOf("[sst]"))
      .replace(/<% if \(vendor === "percona"\)[^]*?<% } else { -%>/g, "")
      .split("\n")
      .flatMap((line) => /^([a-z_]+) =/.exec(line)?.[1] ?? []);
    for (const version of ["10.11", "11.8"] as const)
      deepEqual(
        own.filter((key) => !said.get(version)!.has(key)),
        [],
      );
  });
});
