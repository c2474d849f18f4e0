import { deepEqual, match } from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import execa from "execa";
import {
  installSystemdStartChecks,
  throwIfOptionsAreInvalid,
} from "../../../../provider/datastores/galera/actions/prepare";
import type { GaleraGuest } from "../../../../provider/datastores/galera/guest";
import { mariadb } from "../../../../provider/datastores/galera/vendors/vendor";
import { cluster } from "../../../support/cluster";

describe("galera: a member's unit", () => {
  const given = async () => {
    const files = new Map<string, string>();
    const ran: string[] = [];
    await installSystemdStartChecks({
      vendor: mariadb,
      name: "db-1",
      log: () => undefined,
      probe: async () => "",
      run: async (command) => (ran.push(command), ""),
      write: async (path, content) => Boolean(files.set(path, content)),
    });
    return { files, ran, unit: files.get("/etc/systemd/system/mariadb.service.d/datastore.conf")! };
  };

  it("raises the open file limit without restarting the server", async () => {
    const { unit, ran } = await given();
    match(unit, /^LimitNOFILE=1048576$/m);
    match(ran.join("\n"), /^(?![^]*(restart|stop))[^]*systemctl daemon-reload/);
  });

  it("refuses to start an evicted member, and says why", async () => {
    const { unit } = await given();
    const command = /^ExecCondition=\+\/bin\/sh -c '(.*differs.*)'$/m.exec(unit)![1]!;
    const folder = mkdtempSync(join(tmpdir(), "excluded-"));
    try {
      const says = () =>
        execa("/bin/sh", ["-c", command.replaceAll("/var/lib/datastore/mysql", folder)], { reject: false });
      deepEqual((await says()).exitCode, 0);
      writeFileSync(join(folder, "differs-from-others"), "");
      const { exitCode, stdout } = await says();
      deepEqual(exitCode, 1);
      match(stdout, /^not started: the others excluded it, .* the next pulumi up keeps them and starts it$/);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  describe("checks before each start that the tables are upgraded", () => {
    const history = "uuid:    6a1f6d3e-0b1c-11f0-9d2a-2f5d7c2b9a10\n";
    /** Runs the check with MariaDB 11.8 and these data files, and returns its verdict. */
    const says = async (data: Record<string, string>, mayStart = false) => {
      const { files, unit } = await given();
      const path = /^ExecCondition=\+(.*tables.*)$/m.exec(unit)![1]!;
      const root = mkdtempSync(join(tmpdir(), "guard-"));
      try {
        for (const folder of ["data", "run", "bin"]) mkdirSync(join(root, folder));
        for (const [name, text] of Object.entries(data)) writeFileSync(join(root, "data", name), text);
        if (mayStart) writeFileSync(join(root, "run/let-start"), "");
        writeFileSync(join(root, "bin/dpkg-query"), "#!/bin/sh\necho 'ii 1:11.8.6-0+deb13u1'\n", { mode: 0o755 });
        const script = files
          .get(path)!
          .replaceAll("/var/lib/datastore/mysql", join(root, "data"))
          .replaceAll("/run/datastores", join(root, "run"));
        const { stdout, exitCode } = await execa("/bin/sh", ["-c", script], {
          reject: false,
          env: { PATH: `${join(root, "bin")}:${process.env.PATH}` },
        });
        return exitCode === 0 ? "yes" : stdout;
      } finally {
        rmSync(root, { recursive: true });
      }
    };

    it("refuses to start on an older version's data until a run allows it", async () => {
      const old = { ibdata1: "rows", "grastate.dat": history, mysql_upgrade_info: "10.11.19-MariaDB" };
      match(
        await says(old),
        /^not started: its tables are of an older version than its server: the next pulumi up upgrades them$/,
      );
      deepEqual(await says(old, true), "yes");
    });
    it("allows every other start", async () => {
      deepEqual(await says({}), "yes");
      deepEqual(await says({ ibdata1: "rows", "grastate.dat": history }), "yes");
      deepEqual(
        await says({
          ibdata1: "rows",
          "grastate.dat": history,
          mariadb_upgrade_info: "11.8.3-MariaDB",
          mysql_upgrade_info: "10.11.19-MariaDB",
        }),
        "yes",
      );
      deepEqual(await says({ ibdata1: "rows", mysql_upgrade_info: "10.11.19-MariaDB" }), "yes");
    });
  });
});

describe("galera: a member that comes back with another major version", () => {
  const text = "[mysqld]\nmax_tmp_tables = 32\nserver_audit_logging = 1\n";
  /**
   * Validates the options on a server that lacks `max_tmp_tables` and knows a plugin's settings only once the plugin is
   * loaded. The other members run with both.
   */
  const judged = async (version: string, plugins: string) => {
    const said: string[] = [];
    const versions: Record<string, string> = { "db-1": "10.11", "db-2": version };
    const guest = (name: string): GaleraGuest => ({
      vendor: mariadb,
      name,
      log: (line) => void said.push(line),
      probe: async (command, stdin = "") => {
        if (command.includes("dpkg-query")) return `1:${versions[name]}.0-0+deb\n`;
        if (stdin.includes("mysql.plugin")) return name === "db-1" ? plugins : "";
        if (command.includes("SHOW GLOBAL STATUS"))
          return name === "db-1" ? "wsrep_cluster_status\tPrimary\nwsrep_local_state_comment\tSynced\n" : "";
        const unknown = [
          version === "11.8" && stdin.includes("max_tmp_tables") && "max_tmp_tables=32",
          !stdin.includes("server_audit.so") && "server_audit_logging=1",
        ].filter(Boolean);
        return unknown.length === 0 ? "" : `[ERROR] mariadbd: unknown variable '${unknown[0]}'\nexit status 7\n`;
      },
      run: async () => "",
      write: async () => true,
    });
    const answer = await throwIfOptionsAreInvalid(
      cluster(["db-1", "db-2"], {}, async (name) => guest(name)),
      guest("db-2"),
      "",
      text,
    ).then(
      () => "taken",
      (error: Error) => error.message,
    );
    return { answer, said };
  };

  it("is not started with an option that the version removed, and can be reverted", async () => {
    const { answer } = await judged("11.8", "server_audit.so\n");
    match(
      answer,
      /^MariaDB on db-2 would not start with this configuration: unknown variable 'max_tmp_tables=32'\. Fix it in `configuration`\. Or revert `version` and `image`, which is still possible because the data has not been upgraded yet$/,
    );
  });

  it("accepts settings of plugins that it will load once it has its tables", async () => {
    const { answer, said } = await judged("10.11", "server_audit.so\n");
    deepEqual(answer, "taken");
    match(said.join("\n"), /server_audit_logging/);
  });
});
