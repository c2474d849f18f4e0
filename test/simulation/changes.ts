import { base, type Program } from "./programs";
import { Stack } from "./stack";
import { deployed, killed, killedGrow, large } from "./starts";
import type { DatastoreName } from "./world";

/** A change that is killed, and the programs that are run after the kill. */
export interface Change {
  name: string;
  /** Undefined if the stack had no cluster. */
  previous: Program | undefined;
  same: Program;
  third: Program;
  /** The stack before the change. By default, `previous` is deployed. */
  start?(): Promise<Stack>;
  /** Kills at these events of the cloud, instead of at the cluster's steps. */
  cloudEvents?: RegExp;
}

function change(name: string, previous: Program, same: Partial<Program>, third: Partial<Program>): Change {
  return { name, previous, same: { ...previous, ...same }, third: { ...previous, ...third } };
}

const minimal: Program = { ...base, size: "minimal" };
const password = "third password";

export function changesOf(datastore: DatastoreName): Change[] {
  const upgraded: Partial<Program> = { version: "new", ...(datastore !== "vertica" && { image: "debian-13" }) };
  const creation: Change = {
    name: "creation",
    previous: undefined,
    same: base,
    third: { ...base, size: "large", password },
    start: async () => Stack.empty(datastore),
  };
  const grow = change("grow", base, { size: "large" }, { size: "medium" });
  const shrink = change("shrink", large, { size: "small" }, { size: "medium" });
  const rotated: Program = { ...minimal, password: "second password", settings: 2, key: "second" };
  const signedBy = (...authorities: string[]): Program => ({ ...minimal, authorities });
  const ofServers: Change[] = [
    { ...creation, name: "creation of the first servers", cloudEvents: /^before create (Instance|VolumeAttach)/ },
    { ...grow, name: "creation of servers", cloudEvents: /^before create (Port|Volume|Instance|VolumeAttach)/ },
    { ...shrink, name: "deletion of servers", cloudEvents: /^(before|after) delete (Instance|Volume|Port)/ },
  ];
  return [
    creation,
    grow,
    shrink,
    change("settings", base, { settings: 2 }, { settings: 3 }),
    change("version", minimal, upgraded, { ...upgraded, password }),
    change("flavor", minimal, { flavor: "medium" }, { flavor: "large" }),
    change("image", minimal, { image: "debian-12-second" }, { image: "debian-12-third" }),
    change("password", minimal, { password: "second password" }, { password }),
    change("SSH key", minimal, { key: "second" }, { key: "third" }),
    change("new authority", signedBy("1"), signedBy("1", "2"), signedBy("1", "3")),
    change("new signer", signedBy("1", "2"), signedBy("2", "1"), signedBy("1")),
    change("dropped authority", signedBy("2", "1"), signedBy("2"), signedBy("2", "3")),
    change("stop", base, { state: "stopped" }, { settings: 3 }),
    change("start", { ...base, state: "stopped" }, { state: "running" }, { state: "running", password }),
    { ...shrink, name: "revert of a killed grow", start: () => killedGrow(datastore) },
    {
      name: "revert of a killed rotation",
      previous: rotated,
      same: minimal,
      third: { ...minimal, password, key: "third" },
      start: () => killed(datastore, minimal, rotated, /^after verify/),
    },
    // All datastores create their servers alike, except that MongoDB has members without a volume.
    ...(["galera", "mongodb"].includes(datastore) ? ofServers : []),
  ];
}

export const startOf = (datastore: DatastoreName, { start, previous }: Change): Promise<Stack> =>
  start?.() ?? deployed(datastore, previous!);
