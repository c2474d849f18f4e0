import { Refused } from "../../errors";
import type { Progress } from "../../eventually";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { traffic } from "../../guest/traffic";
import { lookAtVolume, mark } from "../../guest/volume";
import { once } from "../../member/runContext";
import { spaceOn } from "../../member/data";
import type { Member } from "../../planning/spec";
import { strikeOff } from "./enrol";
import { aboutSafety, gate, tellerOf } from "./gates";
import { guestsOf, hostsOn, initiatorOf, keepHosts } from "./hosts";
import { noteOn } from "./notes";
import { tune } from "./parameters";
import { database, databasePath, dataPath, membersOf, unit, type Vertica } from "./places";
import type { ActionHandler } from "./prepare";
import { lackOfRoom } from "./rules";
import { beforeStart, startDatabase, startNode, stopDatabase } from "./start";
import { admintools, finish, patiently } from "./tools";
import { ask, execute, vsql } from "./vsql";

/**
 * Marks the members' volumes as initialized, so that their nodes start at boot, but never with an empty data directory.
 * Also starts the systemd unit, which stops the node when the server shuts down.
 */
export async function markAsMembers(cluster: Vertica, members: Member[]): Promise<void> {
  await keepHosts(cluster);
  for (const member of members) {
    const guest = await cluster.guest(member.name);
    await mark(guest, cluster.spec.owner, member, { hasHadData: true, left: false });
    await guest.run(sh`systemctl start ${unit}`);
  }
}

/** Kills Vertica and moves its database directory aside, because Vertica creates a node only where no files exist. */
const moveDatabaseAside = (guest: Guest): Promise<string> =>
  guest.run(
    sh`pkill -KILL -x vertica || true; [ ! -e ${databasePath} ] || mv -T ${databasePath} ${databasePath}.unfinished-$(date +%s)`,
  );

/** Creates the database and restarts it once, because encryption between nodes takes effect only after a restart. */
export const bootstrap: ActionHandler = once(async (cluster, members) => {
  for (const member of membersOf(cluster)) {
    const guest = await cluster.guest(member.name);
    const [{ hasHadData, left }] = await lookAtVolume(guest, cluster.spec.owner, member, ":");
    if (!left && (hasHadData || (await noteOn(guest, "password")) !== ""))
      throw new Refused(
        "cannot create a database while a member has data from an existing one",
        `${member.name} has data, or had data before`,
        "run `pulumi up` again to plan from the current state",
      );
  }
  await Promise.all((await guestsOf(cluster)).map(moveDatabaseAside));
  const { guest, listed } = await initiatorOf(cluster);
  if (listed.length > 0) await finish(guest, "drop the partly created database", admintools("drop_db", "-d", database));
  await beforeStart(cluster, members);
  const locationFlags = ["-s", members.map(({ address }) => address).join(), "-c", dataPath, "-D", dataPath];
  await finish(
    guest,
    "create the database",
    admintools("create_db", "-d", database, ...locationFlags, "--skip-fs-checks", ...patiently),
  );
  await markDesignKSafe(cluster, guest);
  await tune(cluster);
  await execute(guest, ["ALTER DATABASE DEFAULT SET EncryptSpreadComm = 'vertica'"]);
  await stopDatabase(cluster);
  if (!(await startDatabase(cluster, members)))
    throw new Error("cannot restart the new database. Run `pulumi up` again");
  await markAsMembers(cluster, members);
});

export const join: ActionHandler = async (cluster, member) => {
  const { guest } = await tellerOf(cluster);
  if ((await hostsOn(guest)).listed.includes(member.address)) return startNode(cluster, member, ["--force"]);
  await beforeStart(cluster, [member]);
  await finish(
    guest,
    `add ${member.name}`,
    admintools("db_add_node", "-d", database, "-s", member.address, ...patiently),
  );
  await keepHosts(cluster);
};

/**
 * Refuses to redistribute rows if a desired member has too little free space. `factor` is the growth of the data when
 * K-safety is raised.
 */
async function refuseIfSpaceIsShort(cluster: Vertica, guest: Guest, factor = 1): Promise<void> {
  const { tables } = await ask(guest, {
    tables: "SELECT sum(used_bytes) FROM projection_storage GROUP BY anchor_table_schema, anchor_table_name",
  });
  const sizes = tables.map(([bytes]) => Number(bytes) * factor);
  const spaceOf = async ({ name }: Member) =>
    [name, await spaceOn(await cluster.guest(name), databasePath, ["*_catalog"])] as const;
  const refusal = lackOfRoom({
    total: sizes.reduce((sum, bytes) => sum + bytes, 0),
    largest: sizes.reduce((largest, bytes) => Math.max(largest, bytes), 0),
    members: Object.fromEntries(await Promise.all(cluster.spec.members.map(spaceOf))),
  });
  if (refusal) throw refusal;
}

/** Returns a function that measures the progress of a rebalance. */
const rebalanceProgress = (guest: Guest) => async (): Promise<Progress> => {
  const query = "SELECT sum(transferred_bytes), sum(to_transfer_bytes) FROM rebalance_table_status WHERE is_latest";
  const { rows } = await ask(guest, { rows: query }).catch(() => ({ rows: [] }));
  const [moved = 0, left = 0] = (rows[0] ?? []).map((bytes) => Number(bytes) / 2 ** 20);
  return { "MiB moved": Math.floor(moved), "MiB to move in total": Math.ceil(moved + left), ...(await traffic(guest)) };
};

/** Sets the node type of the given members, then rebalances all rows across the nodes that are not ephemeral. */
async function setNodeTypeAndRebalance(
  cluster: Vertica,
  members: Member[],
  type: "PERMANENT" | "EPHEMERAL",
): Promise<void> {
  await gate(cluster);
  const { guest, nodes } = await tellerOf(cluster);
  await refuseIfSpaceIsShort(cluster, guest);
  const changing = members
    .map(({ name }) => nodes[name]!)
    .filter(({ isEphemeral }) => isEphemeral !== (type === "EPHEMERAL"));
  await execute(
    guest,
    changing.map(({ id }) => `ALTER NODE ${id} ${type}`),
  );
  await finish(
    guest,
    "rebalance the database",
    [...vsql, "-c", "SELECT rebalance_cluster()"],
    rebalanceProgress(guest),
  );
}

export const rebalance: ActionHandler = once(async (cluster, members) => {
  await setNodeTypeAndRebalance(cluster, members, "PERMANENT");
  await markAsMembers(cluster, members);
});

export const drain: ActionHandler = once((cluster, members) => setNodeTypeAndRebalance(cluster, members, "EPHEMERAL"));

const queryKSafety = async (guest: Guest): Promise<number> => Number((await ask(guest, { k: aboutSafety })).k[0]![0]);

/**
 * Marks the design with the desired K-safety and verifies the result. If tables lack buddy projections, Vertica only
 * prints a message and raises no error.
 */
async function markDesignKSafe({ spec }: Vertica, guest: Guest): Promise<void> {
  const output = await execute(guest, [`SELECT mark_design_ksafe(${spec.options.kSafety})`]);
  if ((await queryKSafety(guest)) !== spec.options.kSafety)
    throw new Error(`cannot set \`kSafety\` to ${spec.options.kSafety}: ${output.trim()}`);
}

export async function protect(cluster: Vertica): Promise<void> {
  const { kSafety } = cluster.spec.options;
  await gate(cluster);
  const { guest } = await tellerOf(cluster);
  const currentKSafety = await queryKSafety(guest);
  if (kSafety > currentKSafety) {
    await refuseIfSpaceIsShort(cluster, guest, (kSafety + 1) / (currentKSafety + 1));
    const commandLine = admintools("rebalance_data", "-d", database, "-k", String(kSafety));
    await finish(guest, "replicate all rows for the higher K-safety", commandLine, rebalanceProgress(guest));
  }
  await markDesignKSafe(cluster, guest);
}

/** Removes a member's node from the database and its host from the cluster. The files on its volume are kept. */
export const leave: ActionHandler = async (cluster, member) => {
  const { guest } = await tellerOf(cluster);
  if ((await hostsOn(guest)).listed.includes(member.address)) {
    await gate(cluster);
    const commandLine = admintools(
      "db_remove_node",
      "-d",
      database,
      "-s",
      member.address,
      "--skip-directory-cleanup",
      ...patiently,
    );
    await finish(guest, `remove ${member.name}`, commandLine, rebalanceProgress(guest));
  }
  if (member.name in (await tellerOf(cluster)).nodes)
    throw new Error(
      `cannot remove ${member.name}, because the database still has a node on it. ` +
        "Add the member back and run `pulumi up`, then remove it again",
    );
  await mark(await cluster.guest(member.name), cluster.spec.owner, member, { hasHadData: true, left: true });
  await strikeOff(cluster, member);
  await keepHosts(cluster);
};
