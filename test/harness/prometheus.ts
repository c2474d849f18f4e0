import { deepEqual, match } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { renderScrapeConfig } from "../../components/metrics";
import { until } from "../devcloud/cloud";
import type { Cluster } from "../steps/cluster";

const shipped = (file: string) => readFileSync(join(__dirname, "../../monitoring", file), "utf8");
export const alertRules = shipped("alerts.yml");

/** Runs a shell command on the machine that has Prometheus. */
type Shell = (command: string, input?: string) => Promise<string>;

export function scrapeConfigOf({ state: { datastore, members, metricsKeys } }: Cluster): string {
  return renderScrapeConfig({ job: "test", cluster: "db", datastore }, members, metricsKeys!);
}

/**
 * Returns the files of a Prometheus that scrapes every few seconds. Debian 12's is too old for certificates inside its
 * configuration, so `withKeyFiles` moves them into files.
 */
export function prometheusFiles(scrapeConfig: string, withKeyFiles: boolean): Record<string, { content: string }> {
  const [job] = (JSON.parse(scrapeConfig) as { scrape_configs: [{ tls_config: Record<string, string> }] })
    .scrape_configs;
  const keys = Object.entries(job.tls_config);
  if (withKeyFiles) job.tls_config = Object.fromEntries(keys.map(([name]) => [`${name}_file`, `${name}.pem`]));
  const global = { scrape_interval: "5s", evaluation_interval: "5s" };
  const files = [
    ["prometheus.yml", JSON.stringify({ global, rule_files: ["alerts.yml"], scrape_configs: [job] })],
    ["alerts.yml", alertRules],
    ...keys.map(([name, text]) => [`${name}.pem`, text]),
  ];
  return Object.fromEntries(files.map(([name, content]) => [`/etc/prometheus/${name}`, { content: content! }]));
}

/** Returns a module that installs Debian's Prometheus on a member. */
export const prometheusModule = (cluster: Cluster, member: string, withKeyFiles: boolean) => ({
  packages: ["prometheus"],
  files: prometheusFiles(scrapeConfigOf(cluster), withKeyFiles),
  script: "systemctl restart prometheus",
  removeScript: "systemctl disable --now prometheus",
  members: [member],
});

const queryScript = `import sys, urllib.parse, urllib.request
query = urllib.parse.urlencode({"query": sys.stdin.read()})
print(urllib.request.build_opener(urllib.request.ProxyHandler({})).open("http://127.0.0.1:9090/api/v1/query?" + query).read().decode())`;

export async function query(shell: Shell, expression: string) {
  const { data } = JSON.parse(await shell(`python3 -c '${queryScript}'`, expression));
  return data.result as { metric: Record<string, string>; value: [number, string] }[];
}

export const untilResult = (shell: Shell, expression: string, seconds = 60) =>
  until(expression, () => query(shell, expression).then((result) => result.length > 0 && result), seconds);

/** Runs the dashboard's queries, and checks that exactly these panels stay empty. */
export async function assertDashboard(shell: Shell, emptyPanels: string[]): Promise<void> {
  const { panels } = JSON.parse(shipped("dashboard.json")) as {
    panels: { title: string; targets: { expr: string }[] }[];
  };
  await until("the dashboard's data", async () => {
    const empty: string[] = [];
    for (const { title, targets } of panels) {
      const expression = targets[0]!.expr.replaceAll("$job", "test").replaceAll("$__rate_interval", "1m");
      if ((await query(shell, expression)).length === 0) empty.push(title);
    }
    deepEqual(empty, emptyPanels);
    return true;
  });
}

const volume = (metric: string) => `node_filesystem_${metric}_bytes{mountpoint="/var/lib/datastore",`;
const gauge = (name: string, firing: number | string, quiet: number | string): Case => [
  [`datastores_${name}{`, firing, quiet],
];

/** The series of an alert, each with the values that make it fire and those that do not. A number stays constant. */
type Case = [series: string, firing: number | string, quiet: number | string][];
const cases: [alert: string, series: Case][] = [
  ["ExporterDown", [["up{", 0, "1+0x58 0 1"]]],
  ["MeasuresStale", gauge("measured_timestamp_seconds", 0, "0+60x60")],
  ["Down", gauge("up", 0, 1)],
  ["MembersMissing", [...gauge("members_connected", 2, 3), ...gauge("members_expected", 3, 3)]],
  ["NoQuorum", gauge("quorum", 0, 1)],
  ["MemberNotSynced", gauge("synced", 0, "1+0x50 0+0x9")],
  ["ReplicationLag", gauge("replication_lag_seconds", 31, 30)],
  ["FlowControl", [["mysql_global_status_wsrep_flow_control_paused_ns{", "0+7000000000x60", "0+5000000000x60"]]],
  [
    "VolumeFillingUp",
    [
      [volume("avail"), 90, 110],
      [volume("size"), 1000, 1000],
    ],
  ],
  [
    "VolumeFillingUp",
    [
      [volume("avail"), "390-1x60", "900-1x60"],
      [volume("size"), 1000, 1000],
    ],
  ],
  [
    "MemoryLow",
    [
      ["node_memory_MemAvailable_bytes{", 4, 6],
      ["node_memory_MemTotal_bytes{", 100, 100],
    ],
  ],
  ["EvictingKeys", [["redis_evicted_keys_total{", "0+1x60", 7]]],
  ["ConnectionsNearLimit", [...gauge("connections", 86, 84), ...gauge("connections_limit", 100, 100)]],
  ["PersistenceFailing", gauge("persistence_ok", 0, 1)],
  ["BackupOverdue", gauge("backup_overdue", 1, 0)],
  ["BackupFailing", gauge("backup_failing", 1, 0)],
  ["RepairOverdue", gauge("repair_overdue", 1, 0)],
  ["CertificateExpires", gauge("certificate_expiry_timestamp_seconds", 29 * 86_400, 31 * 86_400)],
];

/** Tests every alert rule with promtool, firing and quiet. The rules must be in /etc/prometheus. */
export async function assertAlertRules(shell: Shell): Promise<void> {
  const names = [...alertRules.matchAll(/alert: Datastore(\w+)/g)].map(([, name]) => name);
  deepEqual([...new Set(cases.map(([name]) => name))], names);
  const testOf = ([name, series]: (typeof cases)[number], fires: boolean) => ({
    interval: "1m",
    input_series: series.map(([start, firing, quiet]) => ({
      series: `${start}job="test",database_cluster="db",member="db-1"}`,
      values: String(fires ? firing : quiet).replace(/^\d+$/, "$&+0x60"),
    })),
    promql_expr_test: [
      {
        expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
        eval_time: "1h",
        exp_samples: fires ? [{ labels: `{alertname="Datastore${name}"}`, value: 1 }] : [],
      },
    ],
  });
  const tests = cases.flatMap((each) => [testOf(each, true), testOf(each, false)]);
  const file = JSON.stringify({ rule_files: ["/etc/prometheus/alerts.yml"], tests });
  match(await shell("cat >/run/tests.yml; promtool test rules /run/tests.yml 2>&1 || true", file), /SUCCESS/);
}
