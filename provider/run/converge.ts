import { refuseSecondCluster } from "../cloud/formers";
import { toStored } from "../core/predict";
import type { Raw } from "../document/changes";
import type { Outputs } from "../document/inputs";
import { imageOf } from "../document/servers";
import type { Guest } from "../guest/guest";
import { lease, type Held } from "../guest/lease";
import type { Approved } from "../planning/approval";
import { names, type Member } from "../planning/spec";
import { Admission } from "./admission";
import { endWithEngine } from "./engine";
import { failureOf } from "./failure";
import { outputsOf } from "./outputs";
import { acceptRebuilt } from "./reach";
import { Reconnection } from "./reconnect";
import { runOf, type Run } from "./run";
import { tellOfKeptVolumes } from "./volumes";

/**
 * Brings a cluster to its desired state. Create and update both use it and both observe first, because neither a create
 * call nor an empty state proves that nothing exists yet.
 */
export async function converge(raw: Raw, approved: Approved, olds?: Outputs): Promise<Raw> {
  endWithEngine();
  const run = runOf(raw, olds);
  if (olds && run.olds)
    acceptRebuilt(run.guests, run.olds, run.cloud, { stored: olds, wanted: imageOf(run.news.servers) });
  await refuseSecondCluster({ members: run.news.members, known: olds?.known }, run.cloud);
  try {
    return await changeUnderLease(run, approved);
  } catch (error) {
    throw await failureOf(run, error);
  } finally {
    await run.guests.close();
  }
}

/** Changes a cluster while holding its lease, which excludes other runs. Returns the cluster's outputs. */
async function changeUnderLease(run: Run, approved: Approved): Promise<Raw> {
  const { news, leaving, guests, cluster } = run;
  const reconnection = new Reconnection(guests, news.forget ?? [], (line) =>
    console.log(`[${news.owner.cluster}] ${line}`),
  );
  const allNames = names({ members: [...news.members, ...leaving] }).sort();
  const [title = ""] = Object.keys(news.plan);
  const heldLease = await reconnection.retry(async () => {
    // Unreachable members get no lease. The planner observes them as unreachable and decides how to proceed.
    const reached = (await Promise.allSettled(allNames.map(guests.reach))).flatMap((answer) =>
      answer.status === "fulfilled" ? [answer.value] : [],
    );
    return lease(reached, cluster.run, `${news.owner.project}/${news.owner.stack}: ${title}`);
  });
  try {
    return await applyChanges(run, { approved, held: heldLease, reconnection });
  } finally {
    await heldLease.release();
  }
}

/** The context of a run that holds the cluster's lease. */
interface LeasedRun {
  /** The steps that the preview listed. */
  approved: Approved;
  held: Held;
  reconnection: Reconnection;
}

/** Authorizes the new SSH key, runs all steps, and revokes the previous keys. Returns the cluster's outputs. */
async function applyChanges(run: Run, { approved, held: heldLease, reconnection }: LeasedRun): Promise<Raw> {
  const { news, datastore, leaving, former, guests, cluster, machines } = run;
  /**
   * Runs a Nova operation that reboots a member's server, then reconnects. The server must present its previous host
   * keys, or the ones that `operation` returns.
   */
  const withReboot = async (member: Member, operation: (log: Guest["log"]) => Promise<string[] | void>) => {
    const guest = await guests.reach(member.name);
    await heldLease.through(guest, () =>
      reconnection.rebooting(async () => guests.again(member.name, await operation(guest.log))),
    );
  };
  const serverOperations = {
    pendingServerChanges: () => machines.pending(names(news).filter((name) => !guests.isReached(name))),
    resize: (member: Member) => withReboot(member, (log) => machines.resize(member, log)),
    rebuild: (member: Member) => withReboot(member, (log) => machines.rebuild(member, log)),
  };
  const keyRotation = new Admission(news, former, { guests, held: heldLease, machines });
  const isReached = ({ name }: Member) => guests.isReached(name);
  await reconnection.retry(() => keyRotation.admit([...news.members, ...leaving].filter(isReached)), heldLease);
  const observed = await reconnection.reconcile(datastore, { ...cluster, ...serverOperations }, approved, heldLease);
  await reconnection.retry(() => keyRotation.dismiss(news.members), heldLease);
  tellOfKeptVolumes(news.owner.cluster, leaving);
  return outputsOf(run, "ready", news.members, { seen: toStored(datastore.model, observed), unreached: [] });
}
