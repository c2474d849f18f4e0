import { memberHasDataVolume } from "../../../../provider/datastores/mongodb/roles";
import type { HostStatus, Status as Shown, RunningStatus } from "../../../../provider/datastores/mongodb/status";

/** A member's status. While its server is down, `was` holds the state that is stored on its volume. */
export type Status = Shown & { was?: RunningStatus };
export type Seen = Record<string, Status>;
export type Down = Extract<Shown, { is: "down" }> & { was?: RunningStatus };

export const prepared = { installed: true, mounted: true, configured: true, hasHadData: true, left: false };
export const blank: Status = {
  is: "down",
  data: false,
  installed: false,
  mounted: false,
  configured: false,
  hasHadData: false,
  left: false,
};

/** A server that has just been started, without data. */
export const fresh = (name: string): RunningStatus => ({
  is: "up",
  state: memberHasDataVolume(name) ? "new" : "routes",
  voters: [],
  others: [],
  secured: true,
  current: true,
  ...prepared,
  // A router has no volume to hold these markers.
  ...(!memberHasDataVolume(name) && { mounted: false, hasHadData: false }),
});

/** Returns the state on a member's volume and root disk, whether or not it is running. */
export const marksOf = (status: Status): HostStatus => {
  const { installed, mounted, configured, hasHadData, left, ...others } = { ...prepared, ...status } as HostStatus;
  const { version, writtenBy, held, unheld } = others;
  const marks = { installed, mounted, configured, hasHadData, left, version, writtenBy, held, unheld };
  return JSON.parse(JSON.stringify(marks)) as HostStatus;
};

/** Starts a member's server without data. */
export function startEmpty(observed: Seen, name: string): void {
  const self = observed[name]!;
  if (self.is === "up") return;
  if (self.is !== "down" || self.data || self.left || self.hasHadData)
    throw new Error(`${name} is not empty: it is not started as new`);
  if (!self.installed || !self.mounted || !self.configured) throw new Error(`${name} is not prepared`);
  const { version } = self;
  observed[name] = { ...fresh(name), ...marksOf(self), ...(version && { writtenBy: version }) };
}
