import { z } from "zod";
import {
  majorVersionSchema,
  mustBeMessage,
  packageSourceSchema,
  restartTriggerSchema,
  tuningSchema,
  upgradeTriggerSchema,
} from "../options";
import { conflictsWithBinaryLog } from "./settings/binaryLog";
import { isRemovedOption } from "./settings/removedOptions";
import { perconaVersions, validatePerconaSetting } from "./vendors/perconaOptions";
import { providerOptionsSettingName, validateProviderOptions } from "./settings/providerOptions";
import { isComponentOption, optionNameWithoutPrefixes, stripQuotes } from "./settings/spelling";

/** Server settings that users may not set, each with the reason why a different value would break the cluster. */
const reservedSettings: [string, string][] = [
  ...[
    "datadir",
    "innodb_data_home_dir",
    "innodb_log_group_home_dir",
    "innodb_undo_directory",
    "innodb_data_file_path",
    "chroot",
  ].map((name): [string, string] => [
    name,
    "server starts and state transfers expect the data where this package puts it",
  ]),
  ...["port", "socket", "bind_address", "networking", "extra_port"].map((name): [string, string] => [
    name,
    "clients, other members and this package rely on it to connect",
  ]),
  ["binlog_format", "Galera needs row-based replication"],
  ["default_storage_engine", "Galera replicates InnoDB tables"],
  ["innodb_autoinc_lock_mode", "members that write concurrently would deadlock in any other mode"],
  ...["ssl_ca", "ssl_capath", "ssl_cert", "ssl_key"].map((name): [string, string] => [
    name,
    "the cluster has its own CA and certificates",
  ]),
  ...["pid_file", "user"].map((name): [string, string] => [
    name,
    "systemd relies on it to start and stop the database",
  ]),
  ["bootstrap", "it makes the server exit right after starting"],
  ["plugin_dir", "Debian's packages decide where plugins are installed"],
  ["plugin_load", "unlike plugin_load_add, it drops the plugins that Debian's option files load"],
  ["init_file", "its statements are not replicated, so the members would diverge"],
  ["grant_tables", "anyone could log in without the grant tables"],
  ["unix_socket", "this package uses it to log in"],
];

/** The wsrep settings that are safe with any value. */
const allowedWsrepSettings = [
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

/** Patterns for the wsrep settings that users may not set, each with the reason. */
const reservedWsrepPatterns: [RegExp, string][] = [
  [/^wsrep_(sst|start_position|data_home|recover)/, "this package controls how a member receives its data"],
  [
    /^wsrep_(desync|reject|dirty_reads|ignore_apply|slave_fk|applier_fk|certif|osu|forced|convert|gtid)/,
    "members could diverge or return stale data",
  ],
  [/^wsrep_replicate_myisam$/, "Galera replicates only InnoDB tables safely"],
  [/^wsrep_on$/, "a member does not replicate its writes without it"],
  [/^(wsrep_|w(s(r(ep?)?)?)?$)/, "the members rely on it to find each other"],
];

/**
 * Returns the reason why users may not set a server setting, or undefined if they may. Names are matched as MariaDB
 * matches them: dashes equal underscores, prefixes such as `loose_` can be chained, and a name can be abbreviated.
 */
export function reservedSettingReason(key: string): string | undefined {
  const normalizedName = key
    .toLowerCase()
    .replaceAll("-", "_")
    .replace(/^((loose|skip|disable|enable|maximum|autoset)_)+/, "");
  if (allowedWsrepSettings.includes(normalizedName) || normalizedName === "plugin_load_add") return undefined;
  return (
    reservedWsrepPatterns.find(([pattern]) => pattern.test(normalizedName))?.[1] ??
    reservedSettings.find(([name]) => name.startsWith(normalizedName))?.[1]
  );
}

export const isReservedSetting = (key: string): boolean => reservedSettingReason(key) !== undefined;

const matchesNothing = /(?!)/;
/**
 * Server options that break a cluster when set to certain values, as verified on real members. Each entry has a pattern
 * that matches the safe values, and the text of the error message.
 *
 * The server cannot be relied on to reject an unsafe value. Some values cause no error at all. Others fail only later,
 * when the data directory is initialized or a member joins.
 */
const restrictedValues: Record<string, [RegExp, string]> = {
  innodb_page_size: [
    /^(4k|8k|16k|32k|64k|4096|8192|16384|32768|65536)$/i,
    "4K, 8K, 16K, 32K or 64K, because the data directory cannot be initialized with any other size",
  ],
  aria_block_size: [/^(8k|8192)$/i, "8K, because state transfers fail with any other size"],
  binlog_do_db: [matchesNothing, "removed, because Galera would not replicate writes to unlisted databases"],
  binlog_ignore_db: [matchesNothing, "removed, because Galera would not replicate writes to the listed databases"],
  replicate_rewrite_db: [
    matchesNothing,
    "removed, because members that apply writes to a different database are evicted from the cluster",
  ],
  slave_exec_mode: [/^strict$/i, "STRICT, because otherwise a member silently skips writes that it cannot apply"],
  slave_skip_errors: [/^(off|0)$/i, "removed, because a member would silently skip writes that it cannot apply"],
  slave_run_triggers_for_rbr: [
    /^(no|yes|logging|[012])$/i,
    "NO, YES or LOGGING, because otherwise the members write the rows of triggers twice and evict each other",
  ],
};

/**
 * The maximum length of a quoted value, in bytes. MariaDB reads an option file in pieces of 4 KiB
 * (`mysys/my_default.c`), and would treat the rest of a longer line as a new line. Values are measured with JSON
 * quoting, which is never shorter than the quoting in an option file.
 */
const maxValueBytes = 4000;
/**
 * Characters that an option's value must not contain. Two tools print values unescaped, so their output would be
 * parsed incorrectly:
 *
 * - `mariadbd --help --verbose`: this package reads it to apply settings at runtime, and would see only the first line
 *   of the value.
 * - `my_print_defaults`: the state transfer scripts read it, and would take each line as a separate option.
 */
const valueTerminators = /[\0\r\n]/;

const optionNameError = "must be the name of a server option as written in an option file, such as max_connections";
const sizeError = mustBeMessage('a string in Galera\'s size notation, such as "512M" or "2G"');

export const optionsSchema = z
  .strictObject({
    restartTrigger: restartTriggerSchema,
    upgradeTrigger: upgradeTriggerSchema,
    tuning: tuningSchema,
    packages: packageSourceSchema,
    vendor: z.enum(["mariadb", "percona"], mustBeMessage('"mariadb" or "percona"')),
    version: majorVersionSchema("10.11"),
    gcacheSize: z
      .string(sizeError)
      .regex(/^[1-9]\d*[MG]$/, sizeError)
      .optional(),
    /** Set if the cluster's backups have point-in-time recovery. */
    binaryLog: z.literal(true).optional(),
    /** Set if the cluster has an endpoint. */
    hasEndpoint: z.literal(true).optional(),
    /** Set if the cluster has `regions`. */
    spansRegions: z.literal(true).optional(),
    configuration: z
      .record(
        z
          .string()
          .regex(/^[A-Za-z][\w-]{0,79}(\.[\w-]{1,79})?$/, { error: optionNameError })
          .refine((key) => !isReservedSetting(key), {
            error: ({ input }) => `cannot be set, because ${reservedSettingReason(String(input))}. Remove it`,
          }),
        z.union(
          [
            z
              .string()
              .refine((value) => !valueTerminators.test(value), {
                error:
                  "cannot contain a NUL or a line break, because the database's tools would end the value there. Write it on one line",
              })
              .refine((value) => Buffer.byteLength(JSON.stringify(value)) <= maxValueBytes, {
                error: `must be at most ${maxValueBytes} bytes when quoted, to fit on one line of an option file. Shorten it`,
              }),
            z.number(),
            z.boolean(),
          ],
          mustBeMessage("the option's value, as a string"),
        ),
        mustBeMessage("an object whose keys are option names"),
      )
      .superRefine((configuration, context) => {
        for (const [key, value] of Object.entries(configuration)) {
          // MariaDB accepts abbreviated option names.
          const [allowedValues, requirement] =
            Object.entries(restrictedValues).find(([name]) => name.startsWith(optionNameWithoutPrefixes(key)))?.[1] ??
            [];
          if (allowedValues && !allowedValues.test(stripQuotes(String(value))))
            context.addIssue({ code: "custom", path: [key], message: `must be ${requirement}` });
        }
      })
      .default({}),
  })
  .superRefine(({ vendor, configuration }, context) => {
    for (const key of Object.keys(configuration))
      if (key.includes(".") && !(vendor === "percona" && isComponentOption(key)))
        context.addIssue({ code: "custom", path: ["configuration", key], message: optionNameError });
    for (const [key, value] of Object.entries(configuration).filter(
      ([name]) => optionNameWithoutPrefixes(name) === providerOptionsSettingName,
    ))
      for (const message of validateProviderOptions(String(value), vendor))
        context.addIssue({
          code: "custom",
          path: ["configuration", key],
          message: `contains an invalid provider option: ${message}`,
        });
  })
  .superRefine(({ version: desiredVersion, configuration }, context) => {
    for (const key of Object.keys(configuration).filter((option) => isRemovedOption(option, desiredVersion)))
      context.addIssue({
        code: "custom",
        path: ["configuration", key],
        message: `cannot be set, because MariaDB ${desiredVersion} no longer has this option and would not start. Remove it`,
      });
  })
  .superRefine(({ binaryLog, configuration }, context) => {
    for (const key of Object.keys(configuration).filter((option) => binaryLog && conflictsWithBinaryLog(option)))
      context.addIssue({
        code: "custom",
        path: ["configuration", key],
        message:
          "cannot be set, because point-in-time recovery manages the binary log. Remove it, or set backup.pointInTimeDays to 0",
      });
  })
  .superRefine(({ vendor, version, configuration }, context) => {
    if (vendor !== "percona") return;
    if (version !== undefined && !perconaVersions.includes(version))
      context.addIssue({
        code: "custom",
        path: ["version"],
        message: `must be "${perconaVersions.join('" or "')}" with Percona, but is "${version}"`,
      });
    for (const key of Object.keys(configuration)) {
      const message = validatePerconaSetting(key, configuration, version);
      if (message !== undefined) context.addIssue({ code: "custom", path: ["configuration", key], message });
    }
  });
export type Options = z.infer<typeof optionsSchema>;
