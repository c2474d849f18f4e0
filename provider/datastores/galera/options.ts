import { z } from "zod";
import { majorVersion, must, packages, restartTrigger, upgradeTrigger } from "../options";
import { isDropped } from "./join/dropped";
import { versionsOfPercona, wrongInPercona } from "./vendors/perconaOptions";
import { container, wrongParts } from "./settings/replication";
import { optionOf, unquoted } from "./settings/spelling";

/** Settings that the package itself decides, and why: another value would break the cluster or its safety. */
const ours: [string, string][] = [
  ...[
    "datadir",
    "innodb_data_home_dir",
    "innodb_log_group_home_dir",
    "innodb_undo_directory",
    "innodb_data_file_path",
    "chroot",
  ].map((name): [string, string] => [
    name,
    "a state transfer and a start find the data where the package has put them",
  ]),
  ...["port", "socket", "bind_address", "networking", "extra_port"].map((name): [string, string] => [
    name,
    "clients, members and the package itself reach the database there",
  ]),
  ["binlog_format", "Galera replicates rows"],
  ["default_storage_engine", "Galera replicates InnoDB's tables"],
  ["innodb_autoinc_lock_mode", "with another one members that write side by side wait for each other for ever"],
  ...["ssl_ca", "ssl_capath", "ssl_cert", "ssl_key"].map((name): [string, string] => [
    name,
    "the cluster has an authority and certificates of its own",
  ]),
  ...["pid_file", "user"].map((name): [string, string] => [name, "systemd starts and ends the database by it"]),
  ["bootstrap", "it ends the server once it has started"],
  ["plugin_dir", "Debian's packages put the plugins there"],
  ["plugin_load", "it leaves out the plugins that Debian's own files load; give them as plugin_load_add"],
  ["init_file", "what it does stays on the member that starts, so members would come to differ"],
  ["grant_tables", "without them anybody is let in"],
  ["unix_socket", "the package logs in by it"],
];

/** Galera's settings that harm nobody, whatever their value. */
const harmless = [
  "applier_threads",
  "applier_uk_checks",
  "auto_increment_control",
  "causal_reads",
  "debug",
  "load_data_splitting",
  "log_conflicts",
  "max_ws_rows",
  "max_ws_size",
  "min_log_verbosity",
  "mode",
  "provider_options",
  "restart_replica",
  "restart_slave",
  "retry_autocommit",
  "slave_threads",
  "slave_uk_checks",
  "sync_wait",
  "trx_fragment_size",
  "trx_fragment_unit",
].map((name) => `wsrep_${name}`);

/** Why others of Galera's are the package's. */
const galeras: [RegExp, string][] = [
  [/^wsrep_(sst|start_position|data_home|recover)/, "the package decides how a member gets its data"],
  [
    /^wsrep_(desync|reject|dirty_reads|ignore_apply|slave_fk|applier_fk|certif|osu|forced|convert|gtid)/,
    "members would come to differ, or answer with data that do not count",
  ],
  [/^wsrep_replicate_myisam$/, "Galera replicates only InnoDB's tables safely"],
  [/^wsrep_on$/, "without it a member keeps its writes to itself"],
  [/^(wsrep_|w(s(r(ep?)?)?)?$)/, "members find each other by it"],
];

/**
 * Why the package decides a setting; undefined where a user does. MariaDB takes dashes for underscores, these prefixes
 * one after another, and the first letters of a name for the name.
 */
export function whyOurs(key: string): string | undefined {
  const bare = key
    .toLowerCase()
    .replaceAll("-", "_")
    .replace(/^((loose|skip|disable|enable|maximum|autoset)_)+/, "");
  if (harmless.includes(bare) || bare === "plugin_load_add") return undefined;
  return galeras.find(([pattern]) => pattern.test(bare))?.[1] ?? ours.find(([name]) => name.startsWith(bare))?.[1];
}

export const isOurs = (key: string): boolean => whyOurs(key) !== undefined;

const none = /(?!)/;
/**
 * Options of which the server takes values that cannot be in a cluster: it tells of some only when data are made or a
 * member joins, and of the others never. Tried on real members.
 */
const bounds: Record<string, [RegExp, string]> = {
  innodb_page_size: [
    /^(4k|8k|16k|32k|64k|4096|8192|16384|32768|65536)$/i,
    "4K, 8K, 16K, 32K or 64K: with another one no data can be made",
  ],
  aria_block_size: [/^(8k|8192)$/i, "8K: no state transfer copies data with another one"],
  binlog_do_db: [none, "left out: Galera gives other members no writes to databases that it does not name"],
  binlog_ignore_db: [none, "left out: Galera gives other members no writes to the databases that it names"],
  replicate_rewrite_db: [
    none,
    "left out: members that look for the tables of others elsewhere are excluded from the cluster",
  ],
  slave_exec_mode: [
    /^strict$/i,
    "STRICT: with another one a member skips writes that it cannot do, and nobody is told",
  ],
  slave_skip_errors: [/^(off|0)$/i, "left out: a member would skip writes that it cannot do, and nobody is told"],
  slave_run_triggers_for_rbr: [
    /^(no|yes|logging|[012])$/i,
    "NO, YES or LOGGING: with another one each member writes the rows of triggers twice, and they exclude each other",
  ],
};

/**
 * MariaDB reads an option file in pieces of 4 KiB (`mysys/my_default.c`): the rest of a longer line would be a line of
 * its own. Quoted as in JSON a value is no shorter than there.
 */
const valueBytes = 4000;
/**
 * `mariadbd --help --verbose`, by which a running server is given its settings, and `my_print_defaults`, by which the
 * scripts of a state transfer read options, print a value as it is: a further line of it would be lost to one and an
 * option of its own to the other.
 */
const ending = /[\0\r\n]/;

const size = must('a size such as "512M" or "2G", as a string: Galera\'s own words');

export const options = z
  .strictObject({
    restartTrigger,
    upgradeTrigger,
    packages,
    vendor: z.enum(["mariadb", "percona"], must('"mariadb" or "percona"')),
    version: majorVersion("10.11"),
    gcacheSize: z
      .string(size)
      .regex(/^[1-9]\d*[MG]$/, size)
      .optional(),
    configuration: z
      .record(
        z
          .string()
          .regex(/^[A-Za-z][\w-]{0,79}$/, {
            error:
              "is not the name of a server option: give one as it stands in an option file, such as max_connections",
          })
          .refine((key) => !isOurs(key), {
            error: ({ input }) => `is set by the package itself: leave it out; ${whyOurs(String(input))}`,
          }),
        z.union(
          [
            z
              .string()
              .refine((value) => !ending.test(value), {
                error:
                  "has a NUL or a line break, which the database's tools do not take for a part of the value: write it in one line",
              })
              .refine((value) => Buffer.byteLength(JSON.stringify(value)) <= valueBytes, {
                error: `is longer than a line of an option file can be: ${valueBytes} bytes at most, quoted; shorten it`,
              }),
            z.number(),
            z.boolean(),
          ],
          must("the option's value, as a string"),
        ),
        must("an object with the names of options for keys"),
      )
      .superRefine((configuration, context) => {
        for (const [key, value] of Object.entries(configuration).filter(([name]) => optionOf(name) === container))
          for (const message of wrongParts(String(value)))
            context.addIssue({ code: "custom", path: [key], message: `has a part that cannot be: ${message}` });
        for (const [key, value] of Object.entries(configuration)) {
          // MariaDB takes the first letters of a name for the name.
          const [like, words] = Object.entries(bounds).find(([name]) => name.startsWith(optionOf(key)))?.[1] ?? [];
          if (like && !like.test(unquoted(String(value))))
            context.addIssue({ code: "custom", path: [key], message: `must be ${words}` });
        }
      })
      .default({}),
  })
  .superRefine(({ version: wanted, configuration }, context) => {
    for (const key of Object.keys(configuration).filter((option) => isDropped(option, wanted)))
      context.addIssue({
        code: "custom",
        path: ["configuration", key],
        message: `is no option of MariaDB ${wanted} any more, which would not start: leave it out`,
      });
  })
  .superRefine(({ vendor, version, configuration }, context) => {
    if (vendor !== "percona") return;
    if (version !== undefined && !versionsOfPercona.includes(version))
      context.addIssue({
        code: "custom",
        path: ["version"],
        message: `must be "${versionsOfPercona.join('" or "')}" with Percona; it is "${version}"`,
      });
    for (const key of Object.keys(configuration)) {
      const message = wrongInPercona(key, configuration, version);
      if (message !== undefined) context.addIssue({ code: "custom", path: ["configuration", key], message });
    }
  });
export type Options = z.infer<typeof options>;
