import { readFileSync } from "node:fs";
import { join } from "node:path";
import { waitForApt } from "../../guest/apt";
import { renewCertificate } from "../../guest/certificates";
import { writeFiles, type FileSpec } from "../../guest/files";
import type { Guest } from "../../guest/guest";
import { installPackages } from "../../guest/packages";
import { sh } from "../../guest/shell";
import { readLastJournalLines } from "../../guest/unit";
import type { RunContext } from "../../member/runContext";
import type { Member } from "../../planning/spec";
import { waitUntil } from "../../waiting";
import {
  activate,
  beginInstallation,
  finishInstallation,
  isInstalled,
  timerFiles,
  uninstall,
  unitPathOf,
  type Installation,
} from "../installation";
import type { MemberAddOn } from "../support";
import { pendingUpdatesScript } from "../updates";
import { metricsFolder as folder, metricsUser, webConfigFile, type Exporter, type MetricsSupport } from "./support";

type Support = MetricsSupport<unknown>;

/** The folder in which collect.py leaves its measures for the node exporter. A reboot empties it. */
const measuresFolder = "/run/datastores-metrics";
const timers = ["datastores-measure", "datastores-measure-slow"] as const;

const nodeExporter: Exporter = {
  name: "prometheus-node-exporter",
  port: 9100,
  flags: [`--web.config.file=${webConfigFile}`, `--collector.textfile.directory=${measuresFolder}`],
};
const exportersOf = ({ exporter }: Support): Exporter[] => (exporter ? [nodeExporter, exporter] : [nodeExporter]);
const unitsOf = (support: Support): string[] => [
  ...exportersOf(support).map(({ name }) => `${name}.service`),
  ...timers.map((name) => `${name}.timer`),
];

const webConfig = `tls_server_config:
  cert_file: server.pem
  key_file: server.key
  client_ca_file: ca.pem
  client_auth_type: RequireAndVerifyClientCert
`;

const dropInOf = ({ name, port, flags, environment = [] }: Exporter): [path: string, text: string] => [
  unitPathOf(`${name}.service.d/datastore.conf`),
  `[Unit]
ConditionPathExists=${webConfigFile}

[Service]
User=${metricsUser}
Group=${metricsUser}
EnvironmentFile=
Environment=${environment.join(" ")}
ExecStart=
ExecStart=/usr/bin/${name} --web.listen-address=:${port} ${flags.join(" ")}
Restart=always
RestartSec=5
NoNewPrivileges=yes
OOMScoreAdjust=900
`,
];
const dropInsOf = (support: Support): Record<string, string> => Object.fromEntries(exportersOf(support).map(dropInOf));

function collectorUnitsOf({ intervalSeconds = 15 }: Support): Record<string, string> {
  const command = `/usr/bin/python3 -B ${folder}/collect.py`;
  return {
    ...timerFiles(timers[0], {
      description: "Measures the database's health",
      command: `${command} health`,
      seconds: intervalSeconds,
      timeout: "100",
    }),
    ...timerFiles(timers[1], {
      description: "Measures backups, certificates and updates",
      command: `${command} upkeep`,
      // Backups are scheduled after the metrics, and the first measurement should include them.
      delay: 20,
      seconds: 300,
      timeout: "600",
    }),
  };
}

function installationOf(support: Support, cluster: RunContext, member: Member): Installation {
  const settings = {
    ...support.settings(cluster, member),
    members: cluster.spec.members.length,
    output: measuresFolder,
    pendingUpdatesScript,
  };
  const files: Record<string, FileSpec> = {
    ...dropInsOf(support),
    ...collectorUnitsOf(support),
    ...support.exporter?.files(cluster),
    [`${folder}/collect.py`]: readFileSync(join(__dirname, "collect.py"), "utf8"),
    [`${folder}/measures.py`]: readFileSync(join(support.programFolder, "measures.py"), "utf8"),
    [`${folder}/settings.json`]: { text: JSON.stringify(settings), mode: "600" },
    [`${folder}/ca.pem`]: cluster.addOns!.metricsKeys!.authority.certificate,
    [webConfigFile]: webConfig,
  };
  return { name: "metrics", files, units: unitsOf(support) };
}

const scrapeScript = `import ssl, sys, urllib.request
context = ssl.create_default_context(cafile="ca.pem")
context.load_cert_chain("server.pem", "server.key")
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
opener.open(f"https://127.0.0.1:{sys.argv[1]}/metrics", timeout=20).read()`;

const waitUntilServing = (guest: Guest, { name, port }: Exporter): Promise<void> =>
  waitUntil(`${name} to answer`, { seconds: 60, log: guest.log }, async () => {
    const failure = await guest.probe(sh`cd ${folder}; python3 -c ${scrapeScript} ${port} 2>&1 | tail -n 1 || true`);
    return failure === "" || `${failure.trim()}; ${await readLastJournalLines(guest, name)}`;
  });

/** Without the drop-ins, each package would start its exporter for everyone and without TLS. */
async function preparePackages(support: Support, cluster: RunContext, member: Member): Promise<string[]> {
  const guest = await cluster.guest(member.name);
  await beginInstallation(guest, installationOf(support, cluster, member));
  await guest.run(
    sh`id ${metricsUser} >/dev/null 2>&1 || useradd --system --user-group --no-create-home --shell /usr/sbin/nologin ${metricsUser}`,
  );
  await writeFiles(guest, dropInsOf(support));
  return [...exportersOf(support).map(({ name }) => name), ...(support.packages ?? [])];
}

async function install(support: Support, cluster: RunContext, member: Member): Promise<void> {
  const guest = await cluster.guest(member.name);
  const installation = installationOf(support, cluster, member);
  await installPackages(guest, await preparePackages(support, cluster, member));
  const { authority } = cluster.addOns!.metricsKeys!;
  await renewCertificate(guest, member, { authority }, { folder, owner: `${metricsUser}:${metricsUser}` });
  await support.exporter?.createAccount(cluster, member);
  await activate(guest, installation);
  for (const exporter of exportersOf(support)) await waitUntilServing(guest, exporter);
  await finishInstallation(guest, installation);
}

export const metricsAddOn = (support: Support): MemberAddOn => ({
  isCurrent: async (cluster, member) =>
    isInstalled(await cluster.guest(member.name), installationOf(support, cluster, member)),
  preparePackages: (cluster, member) => preparePackages(support, cluster, member),
  apply: (cluster, member) => install(support, cluster, member),
  async remove(cluster, member) {
    const guest = await cluster.guest(member.name);
    // A package that is still being installed would start its exporter once the drop-in is gone.
    await waitForApt(guest, 1800);
    await support.exporter?.dropAccount(cluster, member);
    const paths = [...Object.keys({ ...dropInsOf(support), ...collectorUnitsOf(support) }), measuresFolder];
    const services = timers.map((name) => `${name}.service`);
    await uninstall(guest, "metrics", [...unitsOf(support), ...services], paths);
  },
});
