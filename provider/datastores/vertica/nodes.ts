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

/** From now on members start at boots, and never with an empty data folder. Their unit stops them at a shutdown. */
export async function markAsMembers(cluster: Vertica, members: Member[]): Promise<void> {
  await keepHosts(cluster);
  for (const member of members) {
    const guest = await cluster.guest(member.name);
    await mark(guest, cluster.spec.owner, member, { hasHadData: true, left: false });
    await guest.run(sh`systemctl start ${unit}`);
  }
}

/** Sets aside what Vertica has made on a volume: it begins a node only where there is nothing. */
const clearFor = (guest: Guest): Promise<string> =>
  guest.run(
    sh`pkill -KILL -x vertica || true; [ ! -e ${databasePath} ] || mv -T ${databasePath} ${databasePath}.unfinished-$(date +%s)`,
  );

/** Creates the database. Its nodes encrypt what they tell each other only from its second start on. */
export const bootstrap: ActionHandler = once(async (cluster, members) => {
  for (const member of membersOf(cluster)) {
    const guest = await cluster.guest(member.name);
    const [{ hasHadData, left }] = await lookAtVolume(guest, cluster.spec.owner, member, ":");
    if (!left && (hasHadData || (await noteOn(guest, "password")) !== ""))
      throw new Refused(
        "no database is created while a member has data of one",
        `${member.name} has data, or had some`,
        "run `pulumi up` again: it plans from what it then sees",
      );
  }
  await Promise.all((await guestsOf(cluster)).map(clearFor));
  const { guest, listed } = await initiatorOf(cluster);
  if (listed.length > 0) await finish(guest, "forget an unfinished database", admintools("drop_db", "-d", database));
  await beforeStart(cluster, members);
  const places = ["-s", members.map(({ address }) => address).join(), "-c", dataPath, "-D", dataPath];
  await finish(
    guest,
    "create the database",
    admintools("create_db", "-d", database, ...places, "--skip-fs-checks", ...patiently),
  );
  await markDesign(cluster, guest);
  await tune(cluster);
  await execute(guest, ["ALTER DATABASE DEFAULT SET EncryptSpreadComm = 'vertica'"]);
  await stopDatabase(cluster);
  if (!(await startDatabase(cluster, members)))
    throw new Error("the new database did not start again: run `pulumi up` again");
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

/** Refuses to deal the rows to the wanted members while one lacks room. With a higher K-safety there are `factor` as many. */
async function refuseWithoutRoom(cluster: Vertica, guest: Guest, factor = 1): Promise<void> {
  const { tables } = await ask(guest, {
    tables: "SELECT sum(used_bytes) FROM projection_storage GROUP BY anchor_table_schema, anchor_table_name",
  });
  const sizes = tables.map(([bytes]) => Number(bytes) * factor);
  const spaceOf = async ({ name }: Member) =>
    [name, await spaceOn(await cluster.guest(name), databasePath, ["*_catalog"])] as const;
  const refusal = lackOfRoom({
    total: sizes.reduce((sum, bytes) => sum + bytes, 0),
    largest: sizes.reduce((most, bytes) => Math.max(most, bytes), 0),
    members: Object.fromEntries(await Promise.all(cluster.spec.members.map(spaceOf))),
  });
  if (refusal) throw refusal;
}

/** How far a rebalance has come. */
const progressOn = (guest: Guest) => async (): Promise<Progress> => {
  const query = "SELECT sum(transferred_bytes), sum(to_transfer_bytes) FROM rebalance_table_status WHERE is_latest";
  const { rows } = await ask(guest, { rows: query }).catch(() => ({ rows: [] }));
  const [moved = 0, left = 0] = (rows[0] ?? []).map((bytes) => Number(bytes) / 2 ** 20);
  return { "MiB moved": Math.floor(moved), "MiB to move in all": Math.ceil(moved + left), ...(await traffic(guest)) };
};

/** Deals all rows to the nodes that are not ephemeral, once these members are of that `type`. */
async function deal(cluster: Vertica, members: Member[], type: "PERMANENT" | "EPHEMERAL"): Promise<void> {
  await gate(cluster);
  const { guest, nodes } = await tellerOf(cluster);
  await refuseWithoutRoom(cluster, guest);
  const changing = members
    .map(({ name }) => nodes[name]!)
    .filter(({ isEphemeral }) => isEphemeral !== (type === "EPHEMERAL"));
  await execute(
    guest,
    changing.map(({ id }) => `ALTER NODE ${id} ${type}`),
  );
  await finish(guest, "rebalance the database", [...vsql, "-c", "SELECT rebalance_cluster()"], progressOn(guest));
}

export const rebalance: ActionHandler = once(async (cluster, members) => {
  await deal(cluster, members, "PERMANENT");
  await markAsMembers(cluster, members);
});

export const drain: ActionHandler = once((cluster, members) => deal(cluster, members, "EPHEMERAL"));

const kSafetyBy = async (guest: Guest): Promise<number> => Number((await ask(guest, { k: aboutSafety })).k[0]![0]);

/** Marks the design with the wanted K-safety. Vertica answers with a text, and no error, where tables lack buddies. */
async function markDesign({ spec }: Vertica, guest: Guest): Promise<void> {
  const answer = await execute(guest, [`SELECT mark_design_ksafe(${spec.options.kSafety})`]);
  if ((await kSafetyBy(guest)) !== spec.options.kSafety)
    throw new Error(`the database did not take a \`kSafety\` of ${spec.options.kSafety}: ${answer.trim()}`);
}

export async function protect(cluster: Vertica): Promise<void> {
  const { kSafety } = cluster.spec.options;
  await gate(cluster);
  const { guest } = await tellerOf(cluster);
  const present = await kSafetyBy(guest);
  if (kSafety > present) {
    await refuseWithoutRoom(cluster, guest, (kSafety + 1) / (present + 1));
    const words = admintools("rebalance_data", "-d", database, "-k", String(kSafety));
    await finish(guest, "make more copies of all rows", words, progressOn(guest));
  }
  await markDesign(cluster, guest);
}

/** Takes a member's node out of the database, and its host out of the cluster. Its folders stay on its volume. */
export const leave: ActionHandler = async (cluster, member) => {
  const { guest } = await tellerOf(cluster);
  if ((await hostsOn(guest)).listed.includes(member.address)) {
    await gate(cluster);
    const words = admintools(
      "db_remove_node",
      "-d",
      database,
      "-s",
      member.address,
      "--skip-directory-cleanup",
      ...patiently,
    );
    await finish(guest, `remove ${member.name}`, words, progressOn(guest));
  }
  if (member.name in (await tellerOf(cluster)).nodes)
    throw new Error(
      `the database still has a node on ${member.name}: want it as a member again, and let it leave after that`,
    );
  await mark(await cluster.guest(member.name), cluster.spec.owner, member, { hasHadData: true, left: true });
  await strikeOff(cluster, member);
  await keepHosts(cluster);
};
