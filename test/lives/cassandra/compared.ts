import { only } from "../../../provider/security/authorities";
import type { Step } from "../../../provider/planning/step";
import { seedsAmong } from "../../../provider/datastores/cassandra/seeds";
import { ups, type Sight } from "../../../provider/datastores/cassandra/sight";
import { after as simulated, upOf } from "../../provider/datastores/cassandra/model";
import { cameWithBoot } from "../booted";
import { certifiedAfter } from "../certified";

type Seen = Record<string, Sight>;

/** Adds what the simulation knows and no look shows: the ring that lies on the volume of a member which is not up. */
function withVolumes(seen: Seen): Seen {
  const isMember = (sight: Sight) => "hasHadData" in sight && sight.hasHadData && !sight.left;
  const members = Object.entries(seen).filter(([, sight]) => isMember(sight));
  const ring = Object.fromEntries(members.map(([name]) => [name, "UN"]));
  const away = members.filter(([, { is }]) => is !== "up");
  return {
    ...seen,
    ...Object.fromEntries(away.map(([name, sight]) => [name, { ...sight, was: { ...upOf(name), ring } }])),
  };
}

/** What the simulated guests show once the step is done. */
export function after(seen: Seen, step: Step, wanted: string[], authorities = only): Seen {
  const expected = certifiedAfter(seen, step, simulated(withVolumes(seen), step as never, wanted), authorities, true);
  // A seed without data must not list itself, so `clean` outdates its options file. `join` writes that file again.
  for (const name of seedsAmong(wanted).filter((seed) => step.on.includes(seed))) {
    const hadData = "hasHadData" in seen[name]! && seen[name].hasHadData;
    if (step.do === "clean" && hadData) Object.assign(expected[name]!, { configured: false });
    if (step.do === "join") Object.assign(expected[name]!, { configured: true });
  }
  return expected;
}

/** What nothing tells before: which version an image has, what a ring holds that was down, and what a server turns out to be that was starting. */
export function untold(before: Seen, step: Step, expected: Seen, seen: Seen): void {
  if (cameWithBoot(before, step, seen)) Object.assign(expected, seen);
  for (const [name, sight] of Object.entries(seen)) {
    const then = expected[name];
    if (step.do === "install" && !step.words && then && "installed" in then && "installed" in sight && sight.version)
      then.version = sight.version;
    const was = before[name]?.is;
    if ((was === "starting" || was === "silent") && sight.is === "up") expected[name] = sight;
  }
  if (step.do === "start" && ups(Object.entries(before)).length === 0)
    for (const [name, { copies, fewest, own, secured }] of ups(Object.entries(seen)))
      Object.assign(expected[name]!, { copies, own, secured }, fewest !== undefined && { fewest });
  untoldOfAccounts(before, step, expected, seen);
  untoldOfRemovals(expected, seen);
}

/** A removal that a cut run has begun ends by itself, at a time that nothing tells. */
function untoldOfRemovals(expected: Seen, seen: Seen): void {
  for (const [name, { ring }] of ups(Object.entries(expected))) {
    const real = seen[name];
    if (real?.is !== "up") continue;
    for (const other of Object.keys(ring)) if (ring[other] === "DL" && !(other in real.ring)) delete ring[other];
  }
}

/** A member lets nobody in while most of those that hold the accounts are down: only a later look shows the passwords. */
function untoldOfAccounts(before: Seen, step: Step, expected: Seen, seen: Seen): void {
  if (step.do !== "start" || ups(Object.entries(before)).some(([, { secured }]) => secured)) return;
  for (const [name, { secured }] of ups(Object.entries(seen))) Object.assign(expected[name]!, { secured });
}

/** Deals the simulated members to the racks of this cluster: the simulation itself has three. */
export function placed(expected: Seen, { racks }: { racks: string[] }): void {
  for (const [name, view] of ups(Object.entries(expected)))
    view.rack = racks[(Number(name.split("-").at(-1)) - 1) % racks.length]!;
}

/** What a simulation cannot know: how Cassandra calls its members, and how much they hold. */
export const alike = (sights: Seen): Record<string, unknown> =>
  Object.fromEntries(
    Object.entries(sights)
      .sort()
      .map(([name, sight]) => {
        const { was: _, ...shown } = sight as Sight & { was?: unknown };
        if (shown.is === "silent") return [name, { ...shown, why: undefined }];
        return [name, shown.is === "up" ? { ...shown, id: name, space: undefined } : shown];
      }),
  );
