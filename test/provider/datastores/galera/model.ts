import { perconaVersions } from "../../../../provider/datastores/galera/vendors/perconaOptions";
import {
  isServing,
  type DataDirectoryState,
  type GaleraHostStatus,
  type Status,
} from "../../../../provider/datastores/galera/status";
import { isOlderVersion } from "../../../../provider/planning/versions";
import type { Step } from "../../../../provider/planning/step";

export type Seen = Record<string, Status>;

const prepared: GaleraHostStatus = { installed: true, mounted: true, configured: true, hasHadData: true, left: false };
const flags: Record<string, object> = {
  new: { hasHadData: false },
  uninstalled: { installed: false },
  unmounted: { mounted: false },
  unconfigured: { configured: false },
  unsecured: { secured: false },
  safe: { safeToBootstrap: true },
  left: { left: true },
  held: { held: true },
  old: { current: false },
  writer: { written: 100 },
  unloaded: { unloaded: true },
  remembers: { remembers: true },
  unheld: { unheld: true },
  older: { olderDefaults: true },
  recoveryOff: { recoveryOff: true },
  locked: { lockedOut: true },
};
/**
 * The version flags: `,is=10.11` sets all of a member's versions, `,data=10.11` that of the data under a replaced
 * server, `,has=11.8` the installed one, and `,tables=10.11` that of the system tables.
 */
const versions: Record<string, (version: string) => object> = {
  is: (version) => ({ version, writtenBy: version, tables: version }),
  data: (version) => ({ writtenBy: version, tables: version }),
  has: (version) => ({ version }),
  tables: (tables) => ({ tables }),
  knows: (accounts) => ({ accounts }),
};

/**
 * Parses a status from a shorthand such as `blank`, `whole@A:95` or `synced@A/3,unsecured`. The letter is the state
 * UUID, the number after the colon the seqno, and the one after the slash the cluster size. Flags follow commas:
 * `,by=2+1` sets the CAs, `,over=db-1=B:95` the data abandoned by a forced recovery, and `,knows=a` the accounts.
 */
export function sight(text: string, members: number): Status {
  const [head = "", ...rest] = text.split(",");
  const [, kind = "", uuid = "A", seqno, size = String(members)] =
    /^(\w+)(?:@(\w))?(?::(-?\d+))?(?:\/(\d+))?$/.exec(head) ?? [];
  const up = (state: string, primary = true) => ({
    is: "up",
    primary,
    state,
    size: Number(size),
    uuid,
    secured: true,
    current: true,
    ...(seqno === undefined ? {} : { committed: Number(seqno) }),
    ...prepared,
  });
  const down = (data: object, extra: object = {}) => ({ is: "down", data, ...prepared, ...extra });
  // For torn data, InnoDB reports both UUID and seqno or neither. For partial data it usually reports neither.
  const nobodyTells = seqno === "-1" && (kind === "torn" || !head.includes("@"));
  const data = (is: string) => ({
    is,
    uuid: is !== "whole" && nobodyTells ? "00000000-0000-0000-0000-000000000000" : uuid,
    seqno: Number(seqno ?? 1),
    safeToBootstrap: false,
  });
  const kinds: Record<string, object> = {
    unreachable: { is: "unreachable", why: "timed out" },
    foreign: { is: "foreign", why: "it holds ext4" },
    starting: { is: "starting", ...prepared },
    silent: { is: "silent", why: "Too many connections", ...prepared },
    blank: down({ is: "none" }, { installed: false, mounted: false, configured: false, hasHadData: false }),
    ready: down({ is: "none" }, { hasHadData: false }),
    emptied: down({ is: "none" }),
    whole: down(data("whole")),
    torn: down(data("torn")),
    partial: down(data("partial")),
    synced: up("Synced"),
    donor: up("Donor/Desynced"),
    joining: up("Joining: receiving State Transfer"),
    split: up("Initialized", false),
  };
  if (!kinds[kind]) throw new Error(`no such sight: ${text}`);
  const over = rest.flatMap((flag) => (flag.startsWith("over=") ? [flag.split("=").slice(1)] : []));
  const [by] = rest.flatMap((flag) => (flag.startsWith("by=") ? [flag.slice(3).replaceAll("_", " ").split("+")] : []));
  const observed = Object.assign(
    {},
    kinds[kind],
    ...rest.map((flag) => flags[flag] ?? {}),
    over.length > 0 ? { chosenOver: Object.fromEntries(over) } : {},
    by && { authorities: by },
  ) as Status;
  for (const flag of rest) {
    const [, what = "", version = ""] = /^(is|data|has|tables|knows)=(.+)$/.exec(flag) ?? [];
    Object.assign(observed, versions[what]?.(version));
  }
  if (observed.is === "down" && observed.data.is !== "none")
    Object.assign(
      observed.data,
      rest.includes("safe") ? { safeToBootstrap: true } : {},
      rest.includes("unasked") ? { asked: false } : {},
    );
  return observed;
}

/** The names of `count` members. */
export const named = (count: number): string[] => Array.from({ length: count }, (_, index) => `db-${index + 1}`);

/** Returns the same status for each of `members`. */
export const all = (members: string[], text: string): Seen =>
  Object.fromEntries(members.map((name) => [name, sight(text, members.length)]));

/** Returns the statuses after `step` has run on `on`: all of its members, or those reached before an interruption. */
export function after(observed: Seen, step: Step, on: string[] = step.on): Seen {
  const next = structuredClone(observed);
  const change = (change: object) => on.forEach((name) => Object.assign(next[name]!, change));
  switch (step.do) {
    case "install":
      on.forEach((name) => install(next[name] as GaleraHostStatus, step.note));
      break;
    case "upgrade":
      on.forEach((name) => Object.assign(next[name]!, { tables: (next[name] as GaleraHostStatus).version }));
      break;
    case "mount":
      change({ mounted: true });
      break;
    // An unresponsive server counts as having its old options until it restarts.
    case "configure":
      on.forEach((name) => next[name]!.is !== "silent" && Object.assign(next[name]!, { configured: true }));
      on.forEach((name) => haveAlike(next, name));
      break;
    case "bootstrap":
    case "recover":
      on.forEach((name) => {
        if (step.argument !== undefined) decide(next, name, JSON.parse(step.argument) as Record<string, string>);
        start(next, name, step.do === "recover");
      });
      break;
    case "join":
      on.forEach((name) => start(next, name, true));
      break;
    case "secure":
      secure(next);
      break;
    case "clean":
      change({ data: { is: "none" }, hasHadData: false, left: false, chosenOver: undefined });
      break;
    case "shutdown":
      on.forEach((name) => stop(next, name));
      break;
    case "rebuild":
      on.forEach((name) => stop(next, name));
      change({ installed: false, mounted: false, configured: false });
      on.forEach((name) => newDisk(next[name] as GaleraHostStatus));
      break;
    case "resize":
      return step.argument === "idle" ? next : after(observed, { ...step, do: "restart" }, on);
    // A member that responds again is configured. If all members reject logins, one that is down is started.
    case "restart":
      on.filter(
        (name) =>
          step.argument === undefined ||
          observed[name]!.is === "silent" ||
          (step.argument === "locked" && !isServing(observed[name]!)),
      ).forEach((name) => {
        stop(next, name);
        start(next, name, step.argument !== "locked");
      });
      change({ configured: true });
      break;
    case "leave":
      on.forEach((name) => stop(next, name));
      change({ left: true, chosenOver: undefined });
      break;
    case "stop":
      on.forEach((name) => stop(next, name));
      break;
    case "hold":
      on.forEach((name) => stop(next, name));
      change({ held: true });
      break;
    case "verify":
      change({ hasHadData: true, left: false, chosenOver: undefined });
      on.forEach((name) => delete (next[name] as GaleraHostStatus).held);
      on.forEach((name) => delete (next[name] as GaleraHostStatus).recoveryOff);
      agree(next);
      break;
    default:
      throw new Error(`the model knows no step ${step.do}`);
  }
  for (const each of Object.values(next))
    if ("chosenOver" in each && each.chosenOver === undefined) delete each.chosenOver;
  return next;
}

/** Returns the intermediate states that `step` can leave if it is interrupted on its first member. */
export function during(observed: Seen, step: Step): Seen[] {
  const [name] = step.on as [string];
  const self = observed[name]!;
  const shows = (...changes: Seen[]) =>
    changes.map((change) => ({ ...structuredClone(observed), ...structuredClone(change) }));
  const down = (data: DataDirectoryState): Seen => ({ [name]: { ...preparedOf(self), left: false, is: "down", data } });
  switch (step.do) {
    case "bootstrap":
    case "recover": {
      const over = JSON.parse(step.argument ?? "{}") as Record<string, string>;
      // The data of a killed server still shows what it committed.
      const begun =
        self.is === "down" && ["whole", "torn"].includes(self.data.is)
          ? [{ ...self.data, is: "whole", safeToBootstrap: true } as DataDirectoryState]
          : step.do === "bootstrap"
            ? [{ is: "whole", uuid: "A", seqno: -1, safeToBootstrap: true } as DataDirectoryState]
            : [];
      if (step.argument === undefined) return shows(...begun.map(down));
      const [marked, decided] = [structuredClone(observed), structuredClone(observed)];
      for (const other of Object.keys(over).slice(0, 1)) Object.assign(marked[other]!, { left: true });
      decide(decided, name, over);
      return [marked, decided, ...begun.map((data) => ({ ...decided, [name]: { ...decided[name], data } as Status }))];
    }
    // The marker changes first, so an empty volume is never marked as initialized.
    case "clean":
      return shows(
        { [name]: { ...self, hasHadData: false } as Status },
        { [name]: { ...self, hasHadData: false, data: { is: "none" } } as Status },
      );
    case "restart":
    case "resize":
    case "rebuild":
    case "leave": {
      if (step.argument === "idle") return [];
      const stopped = structuredClone(observed);
      stop(stopped, name);
      return [stopped];
    }
    case "join": {
      const starting: Seen = { [name]: { ...preparedOf(self), left: false, is: "starting" } };
      return shows(
        { [name]: { ...self, left: false } as Status },
        down({ is: "partial", uuid: "unknown", seqno: -1, safeToBootstrap: false }),
        down({ is: "whole", uuid: historyOf(observed), seqno: 7, safeToBootstrap: false }),
        starting,
        { ...withDonor(observed), ...starting },
      );
    }
    // Marked first, then stopped.
    case "hold":
      return shows({ [name]: { ...self, held: true } as Status });
    default:
      return [];
  }
}

/** Replicates the accounts to all members, so that locked members accept logins again. */
function secure(observed: Seen): void {
  for (const [name, each] of Object.entries(observed))
    if (each.is === "silent" && each.lockedOut) start(observed, name, true);
  for (const each of Object.values(observed))
    if (each.is === "up") Object.assign(each, { secured: true, ...(each.accounts && { accounts: "all" }) });
}

/** Installs the version that the step's note names, or else the previous one. */
function install(self: GaleraHostStatus, words: string | undefined): void {
  const version = / to (\S+)$/.exec(words ?? "")?.[1] ?? self.version ?? self.writtenBy;
  Object.assign(self, { installed: true, ...(version && { version }) });
  delete self.unheld;
}

/**
 * Keeps an older version's defaults while another member runs that version. A member that is down adopts the others'
 * defaults.
 */
function haveAlike(observed: Seen, name: string): void {
  const self = observed[name] as GaleraHostStatus;
  const others = Object.entries(observed).flatMap(([other, status]) =>
    other !== name && "installed" in status && status.version !== undefined ? [status] : [],
  );
  const { version } = self;
  if (
    version !== undefined &&
    !perconaVersions.includes(version) &&
    others.some(
      (other) =>
        isOlderVersion(other.version!, version) ||
        (observed[name]!.is === "down" && other.olderDefaults && other.version === version),
    )
  )
    self.olderDefaults = true;
  else delete self.olderDefaults;
}

/** Drops everything that is not on the data volume. */
function newDisk(self: GaleraHostStatus): void {
  delete self.olderDefaults;
  self.recoveryOff = true;
  if (self.version !== undefined) self.writtenBy ??= self.version;
  delete self.authorities;
  delete self.version;
  delete self.unheld;
}

/** Records the data that a forced recovery abandons. */
function decide(observed: Seen, name: string, chosenOver: Record<string, string>): void {
  for (const other of Object.keys(chosenOver))
    if ((observed[other] as GaleraHostStatus).mounted) Object.assign(observed[other]!, { left: true });
  Object.assign(observed[name]!, { left: false, chosenOver });
}

/** Joins a member to the running cluster. If there is none, bootstraps from its data or creates a new cluster. */
function start(observed: Seen, name: string, secured: boolean): void {
  const uuid = historyOf(observed, name);
  const had = observed[name]!;
  const { version } = had as GaleraHostStatus;
  // Existing data keeps its system tables. Transferred data has the donor's.
  const given = had.is === "down" && (had.data.is === "none" || had.data.is === "partial") && version !== undefined;
  observed[name] = {
    ...preparedOf(had),
    ...(version && { writtenBy: version }),
    ...(given && { tables: version }),
    left: false,
    is: "up",
    primary: true,
    state: "Synced",
    size: 0,
    uuid,
    secured,
    current: true,
  };
  agree(observed);
}

/**
 * Stops a member gracefully. The others have all of its commits and shrink the cluster, and the last member is marked
 * safe to bootstrap. A member that was still starting is left with partial data.
 */
function stop(observed: Seen, name: string): void {
  agree(observed);
  const self = observed[name]!;
  if (self.is === "down") return;
  const data: DataDirectoryState =
    self.is === "silent"
      ? { is: "whole", uuid: historyOf(observed), seqno: 9, safeToBootstrap: false }
      : self.is === "up"
        ? {
            is: "whole",
            uuid: self.uuid,
            seqno: self.committed ?? 9,
            safeToBootstrap: self.primary && inPrimary(observed).length === 1,
          }
        : { is: "partial", uuid: "unknown", seqno: -1, safeToBootstrap: false };
  observed[name] = { ...preparedOf(self), is: "down", data, ...("held" in self && { held: true }) };
  agree(observed);
}

const inPrimary = (observed: Seen) =>
  Object.entries(observed).flatMap(([name, each]) => (each.is === "up" && each.primary ? [[name, each] as const] : []));

/** Updates the view of all primary members. Unresponsive members still count towards the size. */
function agree(observed: Seen): void {
  const members = inPrimary(observed);
  const silent = Object.values(observed).filter(({ is }) => is === "silent").length;
  const last = Math.max(...members.map(([, { committed = -1 }]) => committed));
  for (const [, each] of members)
    Object.assign(each, { size: members.length + silent, state: "Synced", ...(last < 0 ? {} : { committed: last }) });
}

function historyOf(observed: Seen, seed?: string): string {
  const own = seed && observed[seed];
  return (
    inPrimary(observed)[0]?.[1].uuid ??
    (own && own.is === "down" && ["whole", "torn"].includes(own.data.is) ? (own.data as { uuid: string }).uuid : "A")
  );
}

/** Returns the statuses during a state transfer: the donor is not Synced, and the joiner already counts. */
function withDonor(observed: Seen): Seen {
  const members = inPrimary(observed);
  return Object.fromEntries(
    members.map(([name, each], index) => [
      name,
      { ...each, size: members.length + 1, state: index === 0 ? "Donor/Desynced" : "Synced" },
    ]),
  );
}

const preparedOf = (status: Status): GaleraHostStatus => {
  const {
    installed,
    mounted,
    configured,
    hasHadData,
    left,
    chosenOver,
    version,
    writtenBy,
    tables,
    unheld,
    olderDefaults,
    recoveryOff,
  } = { ...prepared, ...status } as GaleraHostStatus;
  return {
    installed,
    mounted,
    configured,
    hasHadData,
    left,
    ...(chosenOver && { chosenOver }),
    ...(version && { version }),
    ...(writtenBy && { writtenBy }),
    ...(tables && { tables }),
    ...(unheld && { unheld }),
    ...(olderDefaults && { olderDefaults }),
    ...(recoveryOff && { recoveryOff }),
  };
};
