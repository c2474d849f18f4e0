import { createHash } from "node:crypto";
import { renderOptionsFile } from "../../../../provider/datastores/galera/settings/configuration";
import { observeMemberStatus } from "../../../../provider/datastores/galera/observe";
import type { GaleraGuest } from "../../../../provider/datastores/galera/guest";
import { mariadb } from "../../../../provider/datastores/galera/vendors/vendor";
import { fast } from "../../../support/clock";
import { cluster, member } from "../../../support/cluster";

export const self = member("db-2");
export const marker = (more: object = {}) =>
  JSON.stringify({
    project: "shop",
    stack: "test",
    cluster: "db",
    member: "db-2",
    hasHadData: false,
    left: false,
    ...more,
  });
export const volume = (more: object = {}) =>
  `TYPE=xfs\nUUID=c0ffee\nmounted=yes\nfiles=2\nmarker=${marker(more)}\n---\n`;
export const grastate = (uuid: string, seqno = -1, safe = 0) =>
  `tablespace=yes\nuuid=${uuid}\nseqno=${seqno}\nsafe_to_bootstrap=${safe}\n`;
export const uuid = "6a1f6d3e-0b1c-11f0-9d2a-2f5d7c2b9a10";
export const nil = "00000000-0000-0000-0000-000000000000";

const sha1 = (data: string | Buffer) => createHash("sha1").update(data).digest();
/** Returns a password login method as MariaDB 10.11 stores it. */
export const way = (password: string) => ({
  plugin: "mysql_native_password",
  authentication_string: `*${sha1(sha1(password)).toString("hex").toUpperCase()}`,
});

/** Returns the accounts query's output for an administrator with this password. */
export const accountsWith = (password: string): string =>
  `administrator\t${JSON.stringify(way(password))}\ncopies\t1\n---\n1\n`;

/** A fake guest's answers, some of which may depend on the elapsed seconds. Omitted ones have defaults. */
export interface Answers {
  unit?: string | ((seconds: number) => string);
  wsrep?: string | ((seconds: number) => string);
  transfer?: boolean;
  job?: string;
  disk?: string;
  files?: string;
  login?: string;
  priv?: string;
  copies?: boolean;
  accounts?: string;
  keptOut?: string;
  position?: string;
  replays?: number;
  /** Runs the position commands, instead of returning the canned answer. */
  shell?: (command: string) => string;
  version?: string;
  unheld?: string;
  missing?: string;
  guarded?: boolean;
  text?: string;
  authority?: string;
  options?: { version?: string };
  passwords?: [string, ...string[]];
  passive?: boolean;
}

export function probe({
  unit = "inactive",
  job = "",
  wsrep = "",
  transfer = false,
  disk = volume(),
  files = "",
  login = "1",
  priv = JSON.stringify(way("not-a-secret")),
  copies = true,
  accounts = "",
  keptOut = "",
  position = "",
  replays = 0,
  shell,
  version = "1:10.11.6-0+deb12u1",
  missing = "",
  unheld = "",
  guarded = true,
  text,
  authority,
  options = {},
  passwords = ["not-a-secret"],
  passive,
}: Answers) {
  const began = Date.now();
  const seconds = () => (Date.now() - began) / 1000;
  const now = (answer: string | ((seconds: number) => string)) =>
    typeof answer === "string" ? answer : answer(seconds());
  const changes: string[] = [];
  const commands: string[] = [];
  const guest: GaleraGuest = {
    vendor: mariadb,
    name: "db-2",
    log: () => undefined,
    run: async (command) => {
      changes.push(command);
      return "";
    },
    write: async (path) => {
      changes.push(path);
      return true;
    },
    probe: async (command) => {
      commands.push(command);
      if (shell && /datastores[-/]position/.test(command)) return shell(command);
      if (command.includes("systemd-run")) return "";
      if (command.includes("is-active datastores-position")) return seconds() < replays ? "activating\n" : "inactive\n";
      if (command.includes("cat /run/datastores/position")) return position;
      if (command.includes("-p ActiveState -p Job")) return `ActiveState=${now(unit)}\nJob=${job}\n`;
      if (command.includes("SHOW GLOBAL STATUS")) return now(wsrep);
      if (command.includes("blkid")) return disk + files;
      if (command.includes("/sys/dev/block")) return "";
      if (command.includes("sst_in_progress")) return transfer ? "yes\n" : "";
      if (command.startsWith("for name in")) return missing;
      if (command.includes("dpkg-query"))
        return `version=${version}\nunheld=${unheld}\n${guarded ? "guarded=yes\n" : ""}options=${Buffer.from(text ?? renderOptionsFile(spec.spec, self, { certificate: authority ?? spec.authority.certificate })).toString("base64")}\n`;
      if (
        command.includes("SELECT 1") &&
        command.includes("wsrep_dirty_reads") &&
        command.includes("FROM mysql.global_priv")
      )
        return keptOut
          ? `${keptOut}\n---\n`
          : `${priv && `administrator\t${priv}\n`}${copies ? "copies\t1\n" : ""}${accounts && `accounts\t${accounts}\n`}---\n${login}\n`;
      throw new Error(`nobody asks ${command}`);
    },
  };
  const spec = cluster(["db-1", "db-2", "db-3"], options, async () => guest);
  return observeMemberStatus({ ...spec, passwords, passive }, self).then((sight) => ({
    sight,
    changes,
    commands,
    waited: Math.round(seconds()),
  }));
}

/** Like `probe`, with a fake clock that skips waits. */
export const lookLong = (answers: Answers) => fast(() => probe(answers));
export const prepared = {
  version: "10.11",
  installed: true,
  mounted: true,
  configured: true,
  hasHadData: false,
  left: false,
};
export const status = (more: Record<string, string | number> = {}) =>
  Object.entries({
    cluster_conf_id: 3,
    cluster_size: 3,
    cluster_state_uuid: uuid,
    cluster_status: "Primary",
    local_state_comment: "Synced",
    ready: "ON",
    last_committed: 41,
    replicated_bytes: 7,
    ...more,
  })
    .map(([key, value]) => `wsrep_${key}\t${value}`)
    .join("\n");
