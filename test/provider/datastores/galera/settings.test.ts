import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { newAuthority } from "../../../../provider/security/certificates";
import { galera } from "../../../../provider/datastores/galera";
import { renderOptionsFile } from "../../../../provider/datastores/galera/settings/configuration";
import { observeMemberStatus } from "../../../../provider/datastores/galera/observe";
import { changedSettings } from "../../../../provider/datastores/galera/settings/settings";
import type { Status } from "../../../../provider/datastores/galera/status";
import { handlersByAction } from "../../../../provider/datastores/galera/actions/handlers";
import type { Guest } from "../../../../provider/guest/guest";
import { fast } from "../../../support/clock";
import { cluster, member } from "../../../support/cluster";
import { marker, status, way } from "./look";
import { sight } from "./model";

type Configuration = Record<string, string | number | boolean>;
interface Wish {
  configuration?: Configuration;
  restartTrigger?: string;
  upgradeTrigger?: string;
  gcacheSize?: string;
}

const [optionsFile, runningFile] = ["/etc/mysql/mariadb.conf.d/99-datastore.cnf", "/run/datastores/options"];
const stagedFile = "/run/datastores/staged/99-datastore.cnf";

/**
 * Fakes a running member and its files. `types` lists the variables that the server can change at runtime, and `next`
 * the values that it would have at its next start.
 */
async function server(
  wanted: Wish,
  {
    options,
    running,
    types = {},
    next = {},
    taken = next,
    refuses = "",
    judged = "",
  }: {
    options: Wish;
    running?: Wish;
    types?: Record<string, string>;
    next?: Record<string, string>;
    taken?: Record<string, string>;
    refuses?: string;
    judged?: string;
  },
) {
  const authority = await newAuthority("db");
  const self = member("db-2");
  const clusterOf = (wish: Wish, guest: (name: string) => Promise<Guest>) => ({
    ...cluster(["db-1", "db-2", "db-3"], { configuration: {}, ...wish }, guest),
    authority,
  });
  const textOf = (wish: Wish) =>
    renderOptionsFile(clusterOf(wish, () => Promise.reject(new Error("nobody"))).spec, self, authority);
  const files = new Map([
    [optionsFile, textOf(options)],
    ...(running ? [[runningFile, textOf(running)] as const] : []),
  ]);
  const newest = () => files.get(stagedFile) ?? files.get(optionsFile)!;
  const told: string[] = [];
  const said: string[] = [];
  const guest: Guest = {
    name: "db-2",
    log: (line) => said.push(line),
    probe: async (command, input = "") => {
      if (command.includes("blkid"))
        return `TYPE=xfs\nUUID=c0ffee\nmounted=yes\nfiles=2\nmarker=${marker({ hasHadData: true })}\n---\n`;
      if (command.includes("-p ActiveState -p Job")) return "ActiveState=active\nJob=\n";
      if (command.includes("SHOW GLOBAL STATUS")) return status();
      if (command.startsWith("for name in")) return "";
      if (command.includes("openssl s_client")) return "Verification: OK\n";
      if (command.includes("SELECT 1")) return `${JSON.stringify(way("not-a-secret"))}\n---\n1\n`;
      if (command.includes("dpkg-query"))
        return `version=1:10.11.19-0+deb12u1\nguarded=yes\noptions=${Buffer.from(newest()).toString("base64")}\n${files.has(runningFile) ? `---\n${files.get(runningFile)!}` : ""}`;
      if (command.startsWith(`cat "$(ls ${stagedFile}`)) return newest();
      if (command.startsWith(`ls ${stagedFile}`)) return files.has(stagedFile) ? `${stagedFile}\n` : "";
      const [, path] = /^(?:\[ -s \S+ \] && )?cat (\S+)/.exec(command) ?? [];
      if (path) return files.get(path) ?? "";
      if (command.includes("/^Variables (--/"))
        return Object.entries(next)
          .map(([key, value]) => `${key.replaceAll("_", "-")}   ${value}\n`)
          .join("");
      if (command.includes("--help --verbose")) return input.includes("no_such_option") ? judged : "";
      if (input.includes("SYSTEM_VARIABLES"))
        return Object.entries(types)
          .filter(([key]) => input.includes(`'${key}'`))
          .map(([key, type]) => `${key}\t${type}\n`)
          .join("");
      throw new Error(`nobody asks ${command} ${input}`);
    },
    run: async (command, input = "") => {
      if (command.includes("mariadb --batch "))
        told.push(...input.split("\n").filter((line) => line.startsWith("SET GLOBAL") && !line.includes("wsrep_")));
      return input.includes("@@GLOBAL")
        ? [refuses, ...Object.entries(taken).map(([key, value]) => `${key}\t${value}`)].join("\n")
        : "";
    },
    write: async (path, text) => {
      files.set(path, text);
      return true;
    },
  };
  const it = clusterOf(wanted, async () => guest);
  return {
    configure: () => handlersByAction.configure(it, self),
    observe: () => observeMemberStatus(it, self),
    files,
    told,
    said,
    textOf,
  };
}

const settled = (observed: Status) =>
  "configured" in observed && observed.is === "up"
    ? { configured: observed.configured, current: observed.current }
    : undefined;

describe("galera settings", () => {
  it("are compared by variable, ignoring spelling and the options that the package manages", async () => {
    const { textOf } = await server({}, { options: {} });
    const [was, wanted] = [
      textOf({ configuration: { "max-connections": 100, slow_query_log: "1" } }),
      textOf({ configuration: { MAX_CONNECTIONS: 100, Long_Query_Time: 2 }, restartTrigger: "2026-11" }),
    ];
    deepEqual(changedSettings(was, wanted).sort(), ["long_query_time", "restartTrigger", "slow_query_log"]);
    deepEqual(
      changedSettings(
        was,
        was
          .replace(/^wsrep_cluster_address.*$/m, 'wsrep_cluster_address = "gcomm://"')
          .replace("[sst]", "[sst]\nmore = 1"),
      ),
      [],
    );
  });

  it("pass gcacheSize to Galera, and need a restart when it changes", async () => {
    const { textOf } = await server({}, { options: {} });
    const [none, one, two, back] = [{}, { gcacheSize: "1G" }, { gcacheSize: "2G" }, { restartTrigger: "1" }].map(
      (options) => textOf(options),
    ) as [string, string, string, string];
    match(two, /^wsrep_provider_options = "?socket\.ssl_ca=[^;]*;[^;]*;[^;]*;gcache\.size=2G"?$/m);
    ok(!none.includes("gcache"));
    deepEqual(
      [changedSettings(none, one), changedSettings(one, two), changedSettings(one, back), changedSettings(one, one)],
      [["restartTrigger"], ["restartTrigger"], ["restartTrigger"], []],
    );
  });

  it("do not write the text of restartTrigger to the options file", async () => {
    const { textOf } = await server({}, { options: {} });
    ok(!textOf({ restartTrigger: "because" }).includes("because"));
  });

  it("are previewed as applied at runtime or at a restart", () => {
    const outdated = (was: Wish, wanted: Wish) =>
      galera.options.withPendingChange(sight("synced", 3), {
        members: false,
        options: {
          was: { vendor: "mariadb", configuration: {}, ...was },
          wanted: { vendor: "mariadb", configuration: {}, ...wanted },
        },
      });
    const changed = (was: Wish, wanted: Wish) => {
      const { settings, ...observed } = outdated(was, wanted) as Extract<Status, { is: "up" }>;
      return { settings, ...settled(observed) };
    };
    deepEqual(changed({ configuration: { max_connections: 100 } }, { configuration: { "max-connections": 200 } }), {
      settings: "max_connections live",
      configured: false,
      current: true,
    });
    deepEqual(changed({}, { configuration: { performance_schema: true, max_connections: 200 } }), {
      settings: "max_connections live, performance_schema at a restart",
      configured: false,
      current: false,
    });
    deepEqual(
      changed(
        {},
        {
          configuration: {
            wsrep_provider_options: "gcs.fc_limit=256;gcs.fc_single_primary=yes",
            default_time_zone: "UTC",
          },
        },
      ).settings,
      "default_time_zone live, gcs.fc_limit live, gcs.fc_single_primary at a restart",
    );
    deepEqual(changed({ configuration: { "log-bin": true } }, { configuration: { log_bin: "on" } }), {
      settings: undefined,
      configured: true,
      current: true,
    });
    deepEqual(changed({ configuration: { nobodys_option: 1 } }, {}), {
      settings: "nobodys_option at a restart",
      configured: false,
      current: false,
    });
    deepEqual(changed({ restartTrigger: "1" }, { restartTrigger: "2" }), {
      settings: "restartTrigger at a restart",
      configured: false,
      current: false,
    });
    equal(changed({}, { upgradeTrigger: "1" }).settings, "upgradeTrigger at a restart");
    deepEqual(changed({}, { gcacheSize: "1G", restartTrigger: "1" }), {
      settings: "gcacheSize at a restart, restartTrigger at a restart",
      configured: false,
      current: false,
    });
    deepEqual(
      outdated({ configuration: { max_connections: 100 } }, { configuration: { max_connections: 100 } }),
      sight("synced", 3),
    );
  });

  describe("dynamic settings", () => {
    const types = {
      max_connections: "BIGINT UNSIGNED",
      sql_mode: "SET",
      slow_query_log: "BOOLEAN",
      init_connect: "VARCHAR",
    };

    it("are set to their next-start values before the options file is written, and reset when removed", () =>
      fast(async () => {
        const {
          configure,
          observe: probe,
          told,
          files,
          textOf,
        } = await server(
          { configuration: { max_connections: "1K", sql_mode: "ANSI", slow_query_log: true } },
          {
            options: { configuration: { init_connect: "SET @a='\\\\'" } },
            types,
            next: {
              max_connections: "1024",
              sql_mode: "ANSI_QUOTES,ANSI",
              slow_query_log: "TRUE",
              init_connect: "(No default value)",
            },
          },
        );
        await configure();
        deepEqual(told.sort(), [
          "SET GLOBAL init_connect = DEFAULT;",
          "SET GLOBAL max_connections = 1024;",
          "SET GLOBAL slow_query_log = ON;",
          "SET GLOBAL sql_mode = 'ANSI_QUOTES,ANSI';",
        ]);
        deepEqual(changedSettings(files.get(runningFile)!, files.get(optionsFile)!), []);
        equal(
          files.get(optionsFile),
          textOf({ configuration: { max_connections: "1K", sql_mode: "ANSI", slow_query_log: true } }),
        );
        deepEqual(settled(await probe()), { configured: true, current: true });
      }));

    it("are logged if the server adjusts the value", () =>
      fast(async () => {
        const told = async (wanted: string, taken: string) => {
          const { configure, said } = await server(
            { configuration: { max_connections: wanted } },
            { options: {}, types, next: { max_connections: wanted }, taken: { max_connections: taken } },
          );
          await configure();
          return said.filter((line) => line.includes("instead of the requested"));
        };
        deepEqual(await told("3", "10"), [
          "configuration: MariaDB set max_connections to 10 instead of the requested 3",
        ]);
        deepEqual(await told("30", "30"), []);
      }));

    it("set a log file before enabling the log, and are set again if the value did not take effect", () =>
      fast(async () => {
        const wish = {
          configuration: { slow_query_log: true, slow_query_log_file: "/var/log/mysql/slow.log", max_connections: 30 },
        };
        const { configure, told } = await server(wish, {
          options: {},
          types: { ...types, slow_query_log_file: "VARCHAR" },
          next: { slow_query_log: "TRUE", slow_query_log_file: "/var/log/mysql/slow.log", max_connections: "30" },
          taken: { slow_query_log: "0", slow_query_log_file: "/var/log/mysql/slow.log", max_connections: "30" },
        });
        await configure();
        deepEqual(told.slice(0, 4), [
          "SET GLOBAL slow_query_log_file = '/var/log/mysql/slow.log';",
          "SET GLOBAL max_connections = 30;",
          "SET GLOBAL slow_query_log = ON;",
          "SET GLOBAL slow_query_log = ON;",
        ]);
      }));

    it("fail before any file records them as applied if the server rejects them", () =>
      fast(async () => {
        const refuses = "ERROR 1231 (42000) at line 2: Variable 'sql_mode' can't be set to the value of 'NONE'";
        const { configure, files, textOf } = await server(
          { configuration: { sql_mode: "NONE" } },
          { options: {}, types, next: { sql_mode: "NONE" }, refuses },
        );
        await rejects(
          configure(),
          /cannot apply a setting while MariaDB is running on db-2: .*can't be set to the value of 'NONE'\. Fix the setting in `configuration`\. If its value is valid, change `restartTrigger` to apply it with a restart/,
        );
        equal(files.get(optionsFile), textOf({}));
        // The attempt may still have taken effect, so reverting the setting must reset it.
        deepEqual(changedSettings(files.get(runningFile)!, textOf({})), ["sql_mode"]);
      }));

    it("are deferred to a pending restart if the server rejects them", () =>
      fast(async () => {
        const { configure, files, said, textOf } = await server(
          { configuration: { sql_mode: "NONE" }, restartTrigger: "2" },
          { options: { restartTrigger: "1" }, types, next: { sql_mode: "NONE" }, refuses: "ERROR 1231" },
        );
        await configure();
        match(said.join("\n"), /ERROR 1231\. The setting takes effect after the restart/);
        deepEqual(changedSettings(files.get(runningFile)!, textOf({ restartTrigger: "1" })), ["sql_mode"]);
      }));

    it("are applied to a member that was configured during its state transfer", () =>
      fast(async () => {
        const wish = { configuration: { max_connections: 100 } };
        const { observe: probe } = await server(wish, { options: wish, running: {}, types });
        deepEqual(settled(await probe()), { configured: false, current: true });
      }));
  });

  describe("settings that need a restart", () => {
    it("wait for the restart outside the options file, and the running values are recorded", () =>
      fast(async () => {
        const wish = { configuration: { performance_schema: true, max_connections: 100 } };
        const {
          configure,
          observe: probe,
          told,
          files,
          textOf,
        } = await server(wish, { options: {}, types: { max_connections: "INT" }, next: { max_connections: "100" } });
        await configure();
        deepEqual(
          [told, changedSettings(files.get(runningFile)!, textOf({})), files.get(optionsFile), files.get(stagedFile)],
          [["SET GLOBAL max_connections = 100;"], ["max_connections"], textOf({}), textOf(wish)],
        );
        deepEqual(settled(await probe()), { configured: true, current: false });
        files.set(runningFile, files.get(stagedFile)!);
        deepEqual(settled(await probe()), { configured: true, current: true });
      }));

    it("need no restart if they are reverted first", () =>
      fast(async () => {
        const {
          configure,
          observe: probe,
          files,
        } = await server({}, { options: { configuration: { performance_schema: true } }, running: {} });
        await configure();
        deepEqual(changedSettings(files.get(runningFile)!, files.get(optionsFile)!), []);
        deepEqual(settled(await probe()), { configured: true, current: true });
      }));

    it("include those that the server does not report as dynamic", () =>
      fast(async () => {
        const wish = { configuration: { max_connections: 100 } };
        const { configure, observe: probe, told } = await server(wish, { options: {} });
        await configure();
        deepEqual([told, settled(await probe())], [[], { configured: true, current: false }]);
      }));

    it("are assumed to match the options file if the running values were never recorded", () =>
      fast(async () => {
        const { observe: probe } = await server({}, { options: {} });
        deepEqual(settled(await probe()), { configured: true, current: true });
      }));
  });

  describe("settings that would prevent a start", () => {
    const judged = "2026-11-28  3:00:00 0 [ERROR] mariadbd: unknown variable 'no_such_option=1'\nexit status 7";
    const bad = { configuration: { no_such_option: 1 } };

    it("are refused before anything is written or set, even if the cluster is running", () =>
      fast(async () => {
        const { configure, told, files, textOf } = await server(
          { configuration: { ...bad.configuration, max_connections: 5 } },
          { options: {}, types: { max_connections: "INT" }, judged },
        );
        await rejects(
          configure(),
          /MariaDB on db-2 would not start with this configuration: unknown variable 'no_such_option=1'/,
        );
        deepEqual([told, files.get(optionsFile)], [[], textOf({})]);
      }));

    it("are logged if the server is already running with them", () =>
      fast(async () => {
        const { configure, said } = await server(bad, { options: bad, judged });
        await configure();
        match(said.join("\n"), /would not start with this configuration/);
      }));

    it("are reverted silently", () =>
      fast(async () => {
        const { configure, said, files, textOf } = await server({}, { options: bad, running: {}, judged });
        await configure();
        deepEqual([said, files.get(optionsFile)], [[], textOf({})]);
      }));
  });

  it("list each dynamic variable once, in lower case", () => {
    const text = readFileSync(join(__dirname, "../../../../provider/datastores/galera/settings/dynamic.ts"), "utf8");
    const [, list = ""] = /new Set\(\s*`([^`]*)`/.exec(text) ?? [];
    const names = list.trim().split(/\s+/);
    ok(names.length > 300 && names.every((name) => /^[a-z][a-z0-9_]+$/.test(name)));
    equal(new Set(names).size, names.length);
  });
});
