import { CommandFailed, reason } from "../../errors";
import { guard } from "../../guest/guard";
import type { Guest } from "../../guest/guest";
import { installedVersion, missingPackages } from "../../guest/packages";
import { assignments } from "../../guest/shell";
import { lookAtOwnVolume, tellUnheld } from "../../member/observe";
import type { Member } from "../../planning/spec";
import { defaultAuthorities } from "../../security/authorities";
import { aboutNodes, aboutSafety, nodesIn, runsOn } from "./gates";
import { hostsOn } from "./hosts";
import { aboutParameters, isTuned, waitsForRestart } from "./parameters";
import {
  database,
  dataDirectory,
  enrolledFile,
  nameOf,
  optionsFile,
  optionsText,
  runningFile,
  type Vertica,
} from "./places";
import { aboutSecurity, isSecured } from "./secure";
import type { Prepared, Status, View } from "./status";
import { isBusy } from "./tools";
import { ask } from "./vsql";

/** A shell command that prints `data` if the volume mounted at `$root` contains a Vertica catalog. */
const detectCatalogScript = `[ -z "$(ls -A "$root/${dataDirectory}/${database}/"*_catalog/Catalog 2>/dev/null)" ] || echo data`;

/** Observes a member's package, volume, data and node. Changes nothing. */
export async function observe(cluster: Vertica, member: Member): Promise<Status> {
  const guest = await cluster.guest(member.name);
  // Check this first: the later observations are valid only if no tool was running when they began.
  const busy = await isBusy(guest);
  const isRunning = await runsOn(guest);
  const volume = await lookAtOwnVolume(guest, cluster, member, {
    below: detectCatalogScript,
    ...(isRunning && { server: "Vertica is running" }),
  });
  if ("is" in volume) return volume;
  const { runsWithDesiredOptions, ...host } = await observeHost(cluster, guest);
  const prepared: Prepared = { ...host, ...volume.marks, ...(busy && { busy }) };
  if (!isRunning) return { is: "down", data: volume.answer !== "", ...prepared };
  try {
    const view = await queryDatabaseView(cluster, guest);
    const authorities = cluster.spec.authorities ?? defaultAuthorities;
    return {
      is: "up",
      ...view,
      current: view.current && runsWithDesiredOptions,
      ...(view.secured && { authorities }),
      ...prepared,
    };
  } catch (error) {
    // A starting node accepts no connections yet. A rejected login or query, however, will not resolve by itself.
    const isRejected = error instanceof CommandFailed && /password|authenticat|^ERROR/im.test(error.stderr);
    return isRejected ? { is: "silent", why: reason(error), ...prepared } : { is: "starting", ...prepared };
  }
}

/** Queries a node for its view of the database. Throws if the node does not accept connections. */
async function queryDatabaseView(cluster: Vertica, guest: Guest): Promise<View> {
  const results = await ask(guest, {
    nodes: aboutNodes,
    safety: aboutSafety,
    parameters: aboutParameters,
    ...aboutSecurity,
  });
  const nodes = Object.entries(nodesIn(cluster, results.nodes));
  return {
    nodes: Object.fromEntries(nodes.map(([name, { state }]) => [name, state])),
    ephemeral: nodes.flatMap(([name, { isEphemeral }]) => (isEphemeral ? [name] : [])),
    kSafety: { is: Number(results.safety[0]![0]), wanted: cluster.spec.options.kSafety },
    tuned: await isTuned(cluster, guest, results.parameters),
    secured: await isSecured(cluster, guest, results),
    current: !waitsForRestart(results.parameters),
  };
}

/** Observes a member's installed package and configuration files. */
async function observeHost(cluster: Vertica, guest: Guest) {
  const missing = await missingPackages(guest, ["vertica", "xfsprogs"]);
  const { release, guarded, unheld, enrolled, options, running } = assignments(
    await guest.probe(`echo "release=$(${installedVersion("vertica")} || true)"
[ ! -e ${guard} ] || echo guarded=yes
${tellUnheld(["vertica"])}
echo "enrolled=$(cat ${enrolledFile} 2>/dev/null)"
echo "options=$(cat ${optionsFile} 2>/dev/null)"
echo "running=$(cat ${runningFile} 2>/dev/null)"`),
  );
  const { hosts, listed } = await hostsOn(guest);
  const namesAt = (addresses: string[]) => addresses.map((address) => nameOf(cluster, address));
  const desiredOptions = optionsText(cluster.spec.options).trim();
  return {
    installed: missing.length === 0 && guarded === "yes",
    ...(release && { release }),
    ...(unheld && { unheld: true as const }),
    ...(release && enrolled === release && { enrolled: true as const }),
    ...(hosts.length > 0 && { hosts: namesAt(hosts), listed: namesAt(listed) }),
    configured: options === desiredOptions,
    runsWithDesiredOptions: running === desiredOptions,
  };
}
