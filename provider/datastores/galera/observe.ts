import { TimedOut } from "../../errors";
import { eventually, Interrupted } from "../../eventually";
import type { Guest } from "../../guest/guest";
import { majorOf, missingPackages } from "../../guest/packages";
import { assignments, sh } from "../../guest/shell";
import { traffic } from "../../guest/traffic";
import { isDown } from "../../guest/unit";
import {
  certificatesIn,
  lookAtOwnVolume,
  packagesIn,
  tellCertificates,
  tellInstalled,
  tellUnheld,
} from "../../member/observe";
import { isUpgraded, tellUpgraded } from "../../member/upgrade";
import type { Member } from "../../planning/spec";
import { tellRecovery } from "./recovery/agent";
import { hasOlderDefaults } from "./upgrade/alike";
import { certificates, droppedFile, optionsText, positionFile, runningFile } from "./settings/configuration";
import { askPosition, dataOf, lookAtData, positionUnit, type Files } from "./recovery/data";
import type { Galera } from "./actions/gates";
import { accountsOf } from "./accounts/secure";
import { saysLockedOut } from "./accounts/logins";
import { differing, fixedOf } from "./settings/settings";
import { isKnown, tellsPosition, type Data, type Prepared, type Status } from "./status";
import { ask, receives, unitState, type Wsrep } from "./sql";
import { vendorOf } from "./vendors/vendor";

/** Seconds for members to find each other again after all of them lost power, before anything else is thought of. */
export const reformSeconds = 60;
/** Seconds without progress while InnoDB replays its log, at the end of which it can tell its position. */
const positionSeconds = 900;

/** Looks at one member: its packages, its volume and data, its server. Changes nothing. */
export async function observe(cluster: Galera, member: Member): Promise<Status> {
  const guest = await cluster.guest(member.name);
  const server = await (cluster.passive ? serverOf(guest) : settled(guest));
  const down = isDown(server.state);
  const volume = await lookAtOwnVolume(guest, cluster, member, {
    below: lookAtData,
    ...(!down && { server: `${vendorOf(guest).title} is ${server.state}` }),
  });
  if ("is" in volume) return volume;
  const { running, wanted, upgraded, ...installed } = await software(guest, cluster, member);
  const files = assignments(volume.answer);
  const tables = tablesIn(files, guest);
  const prepared: Prepared = { ...installed, ...volume.marks, ...(tables && { tables }) };
  if (down) {
    const data = dataOf(files, prepared.hasHadData);
    return { is: "down", data: await positioned(guest, data, prepared, cluster.passive), ...prepared };
  }
  const options = { running: running ?? wanted, wanted, upgraded };
  if (!server.view) return unanswered(vendorOf(guest).title, server, prepared, options);
  const { secured, accounts, keptOut } = await accountsOf(guest, cluster.passwords);
  if (keptOut !== undefined)
    return {
      is: "silent",
      why: `${vendorOf(guest).title} lets root log in on its socket, and gives it no privileges: ${keptOut}`,
      lockedOut: true,
      ...prepared,
    };
  return {
    is: "up",
    ...viewed(server.view),
    secured: files.fresh === undefined && secured,
    ...(accounts !== undefined && { accounts }),
    committed: Number(server.view.last_committed),
    written: Number(server.view.replicated_bytes),
    ...prepared,
    ...(await upToDate(guest, options, prepared)),
  };
}

/** The version that a member's system tables are of, where a run has to upgrade them. */
const tablesIn = ({ tables = "" }: Files, guest: Guest): string | undefined =>
  vendorOf(guest).upgradesItself ? undefined : majorOf(tables);

/** What a server says of its place in the cluster. */
const viewed = (view: Wsrep): { primary: boolean; state: string; size: number; uuid: string } => ({
  primary: view.cluster_status === "Primary",
  state: view.local_state_comment,
  size: Number(view.cluster_size),
  uuid: view.cluster_state_uuid,
});

/** The options that a server runs with, and those that it is to have; and whether it has the release that it is to have. */
interface Software {
  running: string;
  wanted: string;
  upgraded: boolean;
}

/** What is seen of a member whose server runs and does not answer root. */
function unanswered(title: string, { state, why }: Server, prepared: Prepared, { running, wanted }: Software): Status {
  if (["activating", "deactivating"].includes(state)) return { is: "starting", ...prepared };
  // One that has no connection left for us is not starting: it may well run in the cluster.
  return {
    is: "silent",
    why: `${title} is ${state} and does not answer root on its socket: ${why}`,
    ...(saysLockedOut(why) && { lockedOut: true as const }),
    ...prepared,
    configured: prepared.configured && differing(running, wanted).length === 0,
  };
}

/** Whether a server that runs waits for a restart, or was not given yet what it would take without one. */
async function upToDate(
  guest: Guest,
  { running, wanted, upgraded }: Software,
  { configured }: Prepared,
): Promise<{ current: boolean; configured: boolean }> {
  const others = differing(running, wanted);
  const current = upgraded && (await fixedOf(guest, others)).length === 0;
  return { current, configured: configured && (!current || others.length === 0) };
}

interface Server {
  state: string;
  view?: Wsrep;
  /** Why there is no view. */
  why: string;
}

/** What the server says at this moment. */
async function serverOf(guest: Guest): Promise<Server> {
  const state = await unitState(guest);
  return { state, ...(isDown(state) ? { why: "" } : await ask(guest)) };
}

/**
 * What the server says. One that is just starting, does not answer, or runs outside the cluster gets time to find the
 * others.
 */
async function settled(guest: Guest): Promise<Server> {
  let last: Server = { state: "", why: "" };
  await eventually(
    `${vendorOf(guest).title} to be in the cluster, or down`,
    { seconds: reformSeconds, log: guest.log },
    async () => {
      last = await serverOf(guest);
      const { state, view, why } = last;
      if (isDown(state) || view?.cluster_status === "Primary" || saysLockedOut(last.why)) return true;
      if (view) return `it is up, and ${view.cluster_status}`;
      return (await receives(guest)) ? true : `it is ${state}: ${why}`;
    },
  ).catch((error) => {
    if (!(error instanceof TimedOut || error instanceof Interrupted)) throw error;
  });
  return last;
}

/**
 * Adds to data that were not closed their position, which MariaDB can tell. It replays InnoDB's log for that, as any
 * start would, in a unit that a lost connection does not cut. What it said holds until the server starts, which removes
 * it. A glance lets it replay nothing.
 */
async function positioned(guest: Guest, data: Data, { installed, mounted }: Prepared, passive = false): Promise<Data> {
  if (!tellsPosition(data) || data.seqno >= 0 || !installed || !mounted) return data;
  if (!passive) await letTell(guest);
  const position = await toldPosition(guest);
  if (position !== undefined && (position.uuid === data.uuid || !isKnown(data.uuid))) return { ...data, ...position };
  return passive ? { ...data, asked: false } : data;
}

/** In `WSREP: Recovered position: 5a3a…-8b:42,0-1-7` a GTID may stand before or after. */
const recovered = /Recovered position:.*?\b([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}):(-?\d+)/;

/** The history and the position that MariaDB has told; undefined where it told none. */
async function toldPosition(guest: Guest): Promise<{ uuid: string; seqno: number } | undefined> {
  const answer = await guest.probe(sh`cat ${positionFile} 2>/dev/null || true`);
  const [, uuid = "", seqno] = recovered.exec(answer) ?? [];
  return isKnown(uuid) ? { uuid, seqno: Number(seqno) } : undefined;
}

/** Waits until MariaDB has said in the position file what it holds. The file stays empty where it cannot open that. */
export async function letTell(guest: Guest): Promise<void> {
  await guest.probe(askPosition(vendorOf(guest)));
  await eventually(
    `${vendorOf(guest).title} to tell its position`,
    { seconds: positionSeconds, log: guest.log, progress: () => traffic(guest) },
    async () =>
      ["active", "activating"].includes((await guest.probe(sh`systemctl is-active ${positionUnit} || true`)).trim())
        ? "it replays its log"
        : true,
  );
}

/**
 * Looks at a member's packages, options and certificates. A set of packages that a cut left half or that an image has
 * brought, another version, another authority's certificates: each is seen, so each is mended.
 */
async function software(
  guest: Guest,
  cluster: Galera,
  member: Member,
): Promise<Omit<Prepared, "mounted" | "hasHadData" | "left"> & Omit<Software, "running"> & { running?: string }> {
  const { spec, authority } = cluster;
  const vendor = vendorOf(guest);
  const missing = await missingPackages(guest, vendor.packages);
  const answer = await guest.probe(
    [
      tellInstalled(vendor.server),
      `! ${hasOlderDefaults} || echo older=yes`,
      tellUnheld(vendor.families),
      tellUpgraded,
      tellRecovery(guest, spec, member),
      `echo "options=$(base64 -w 0 ${vendor.optionsFile} 2>/dev/null)"`,
      tellCertificates(certificates, vendor.optionsFile, "Certificates of the authority"),
      `echo "dropped=$(tr '\\n' ' ' 2>/dev/null <${droppedFile})"`,
      `[ ! -e ${runningFile} ] || { echo ---; cat ${runningFile}; }`,
    ].join("\n"),
  );
  const [head = "", running] = answer.split(/^---\n([^]*)/m);
  const answers = assignments(head);
  const present = Buffer.from(answers.options ?? "", "base64").toString();
  const wanted = optionsText(spec, member, authority, present);
  return {
    wanted,
    upgraded: isUpgraded(answers, cluster),
    ...packagesIn(answers, missing, cluster),
    ...(answers.older === "yes" && { olderDefaults: true as const }),
    ...(answers.recovery === "off" && { recoveryOff: true as const }),
    configured: present === wanted && !answers.keyless,
    ...(running !== undefined && { running }),
    ...certificatesIn(answers, cluster),
  };
}
