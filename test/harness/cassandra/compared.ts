import { defaultCaNames } from "../../../provider/security/authorities";
import type { Step } from "../../../provider/planning/step";
import { selectSeeds } from "../../../provider/datastores/cassandra/seeds";
import { runningMembers, type Status } from "../../../provider/datastores/cassandra/status";
import { after as simulated, upOf } from "../../provider/datastores/cassandra/model";
import { cameWithBoot } from "../booted";
import { certifiedAfter } from "../certified";

type Seen = Record<string, Status>;

/** Adds state that the simulation needs but cannot be observed: the ring stored on a member that is not up. */
function withVolumes(observed: Seen): Seen {
  const isMember = (status: Status) => "hasHadData" in status && status.hasHadData && !status.left;
  const members = Object.entries(observed).filter(([, status]) => isMember(status));
  const ring = Object.fromEntries(members.map(([name]) => [name, "UN"]));
  const away = members.filter(([, { is }]) => is !== "up");
  return {
    ...observed,
    ...Object.fromEntries(away.map(([name, status]) => [name, { ...status, was: { ...upOf(name), ring } }])),
  };
}

/** Returns the statuses that the simulation predicts after the step. */
export function after(observed: Seen, step: Step, wanted: string[], authorities = defaultCaNames): Seen {
  const expected = certifiedAfter(
    observed,
    step,
    simulated(withVolumes(observed), step as never, wanted),
    authorities,
    true,
  );
  // A seed without data must not list itself, so `clean` outdates its options file. `join` writes that file again.
  for (const name of selectSeeds(wanted).filter((seed) => step.on.includes(seed))) {
    const hadData = "hasHadData" in observed[name]! && observed[name].hasHadData;
    if (step.do === "clean" && hadData) Object.assign(expected[name]!, { configured: false });
    if (step.do === "join") Object.assign(expected[name]!, { configured: true });
  }
  return expected;
}

/**
 * Copies unpredictable values from the observation: an image's version, the contents of a ring that was down, and the
 * state of a server that was starting.
 */
export function untold(before: Seen, step: Step, expected: Seen, observed: Seen): void {
  if (cameWithBoot(before, step, observed)) Object.assign(expected, observed);
  for (const [name, status] of Object.entries(observed)) {
    const then = expected[name];
    if (step.do === "install" && !step.note && then && "installed" in then && "installed" in status && status.version)
      then.version = status.version;
    const was = before[name]?.is;
    if ((was === "starting" || was === "silent") && status.is === "up") expected[name] = status;
  }
  if (step.do === "start" && runningMembers(Object.entries(before)).length === 0)
    for (const [name, { copies, fewest, own, secured }] of runningMembers(Object.entries(observed)))
      Object.assign(expected[name]!, { copies, own, secured }, fewest !== undefined && { fewest });
  untoldOfAccounts(before, step, expected, observed);
  untoldOfRemovals(expected, observed);
}

/** Accepts that a removal begun by an interrupted run finishes by itself, at an unpredictable time. */
function untoldOfRemovals(expected: Seen, observed: Seen): void {
  for (const [name, { ring }] of runningMembers(Object.entries(expected))) {
    const real = observed[name];
    if (real?.is !== "up") continue;
    for (const other of Object.keys(ring)) if (ring[other] === "DL" && !(other in real.ring)) delete ring[other];
  }
}

/** Copies `secured` from the observation, because logins fail while most replicas of the accounts are down. */
function untoldOfAccounts(before: Seen, step: Step, expected: Seen, observed: Seen): void {
  if (step.do !== "start" || runningMembers(Object.entries(before)).some(([, { secured }]) => secured)) return;
  for (const [name, { secured }] of runningMembers(Object.entries(observed)))
    Object.assign(expected[name]!, { secured });
}

/** Assigns the simulated members to this cluster's racks. The simulation itself always has three. */
export function placed(expected: Seen, { racks }: { racks: string[] }): void {
  for (const [name, view] of runningMembers(Object.entries(expected)))
    view.rack = racks[(Number(name.split("-").at(-1)) - 1) % racks.length]!;
}

/** Removes the values that a simulation cannot know: host IDs, data sizes and the schema. */
export const alike = (statuses: Seen): Record<string, unknown> =>
  Object.fromEntries(
    Object.entries(statuses)
      .sort()
      .map(([name, status]) => {
        const { was: _, ...shown } = status as Status & { was?: unknown };
        if (shown.is === "silent") return [name, { ...shown, why: undefined }];
        return [
          name,
          shown.is === "up"
            ? { ...shown, id: name, space: undefined, keyspaces: undefined, shortGcGrace: undefined }
            : shown,
        ];
      }),
  );
