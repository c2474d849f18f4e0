import { Refused } from "../../errors";
import { closePort } from "../../guest/closedPort";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { readLastJournalLines } from "../../guest/unit";
import { observeDataVolume, writeVolumeMarker } from "../../guest/volume";
import { handlerThatRunsOncePerStep } from "../../member/runContext";
import { measureDiskUsage } from "../../member/dataDirectory";
import type { Member } from "../../planning/spec";
import { removeHost } from "./enrol";
import { kSafetyQuery, waitForAllNodesUp, findRespondingNode } from "./gates";
import { connectToMembers, readAdmintoolsConf, chooseAdmintoolsHost, backUpAdmintoolsConf } from "./hosts";
import { readVolumeMetadata } from "./volumeNotes";
import { applyLicenseAndParameters } from "./parameters";
import {
  clientPort,
  databaseName,
  databasePath,
  dataPath,
  allMembers,
  systemdUnit,
  type VerticaContext,
} from "./layout";
import type { ActionHandler } from "./prepare";
import { rebalanceProgress } from "./progress";
import { checkRebalanceSpace } from "./rules";
import { prepareNodesForStart, startDatabase, startNode, stopDatabase } from "./startStop";
import { admintoolsCommand, runAdminTool, unattendedStartFlags } from "./tools";
import { runQueries, executeStatements, vsqlCommand } from "./vsql";

/**
 * Records on the members' volumes that they hold the database's data, and activates Vertica's systemd unit. From then
 * on each node starts at boot, unless its data directory is empty.
 */
export async function markMembersAsJoined(cluster: VerticaContext, members: Member[]): Promise<void> {
  await backUpAdmintoolsConf(cluster);
  for (const member of members) {
    const guest = await cluster.guest(member.name);
    await writeVolumeMarker(guest, cluster.spec.owner, member, { hasHadData: true, left: false });
    // The node already runs, but outside systemd. Only an active unit stops it cleanly when the server shuts down.
    if ((await guest.run(sh`systemctl start ${systemdUnit} 2>/dev/null || echo failed`)) === "") continue;
    guest.log(
      `warning: ${systemdUnit} did not start, so the node may not stop cleanly at a shutdown or start at a boot; ${await readLastJournalLines(guest, systemdUnit)}`,
    );
  }
}

/** Kills Vertica and moves its database directory aside, because Vertica creates a node only where no files exist. */
const moveDatabaseAside = (guest: Guest): Promise<string> =>
  guest.run(
    sh`pkill -KILL -x vertica || true; [ ! -e ${databasePath} ] || mv -T ${databasePath} ${databasePath}.unfinished-$(date +%s)`,
  );

/** Creates the database and restarts it once, because encryption between nodes takes effect only after a restart. */
export const createDatabase: ActionHandler = handlerThatRunsOncePerStep(async (cluster, members) => {
  for (const member of allMembers(cluster)) {
    const guest = await cluster.guest(member.name);
    const [{ hasHadData, left }] = await observeDataVolume(guest, cluster.spec.owner, member, ":");
    if (!left && (hasHadData || (await readVolumeMetadata(guest, "password")) !== ""))
      throw new Refused(
        "cannot create a database while a member has data from an existing one",
        `${member.name} has data, or had data before`,
        "run `pulumi up` again to plan from the current state",
      );
  }
  const guests = await connectToMembers(cluster);
  await Promise.all(guests.map(moveDatabaseAside));
  // The new database has no password until the step `secure`, which opens the port again.
  const addresses = allMembers(cluster).map(({ address }) => address);
  await Promise.all(guests.map((each) => closePort(each, clientPort, addresses)));
  const { guest, listed } = await chooseAdmintoolsHost(cluster);
  if (listed.length > 0)
    await runAdminTool(guest, "drop the partly created database", admintoolsCommand("drop_db", "-d", databaseName));
  await prepareNodesForStart(cluster, members);
  const locationFlags = ["-s", members.map(({ address }) => address).join(), "-c", dataPath, "-D", dataPath];
  await runAdminTool(
    guest,
    "create the database",
    admintoolsCommand("create_db", "-d", databaseName, ...locationFlags, "--skip-fs-checks", ...unattendedStartFlags),
  );
  await markDesignKSafe(cluster, guest);
  await applyLicenseAndParameters(cluster);
  await executeStatements(guest, ["ALTER DATABASE DEFAULT SET EncryptSpreadComm = 'vertica'"]);
  await stopDatabase(cluster);
  if (!(await startDatabase(cluster, members)))
    throw new Error(
      "cannot restart the new database, because Vertica reports that it did not shut down cleanly. Run `pulumi up` again",
    );
  await markMembersAsJoined(cluster, members);
});

export const addOrRecoverNode: ActionHandler = async (cluster, member) => {
  const { guest } = await findRespondingNode(cluster);
  if ((await readAdmintoolsConf(guest)).listed.includes(member.address)) return startNode(cluster, member, ["--force"]);
  await prepareNodesForStart(cluster, [member]);
  await runAdminTool(
    guest,
    `add ${member.name}`,
    admintoolsCommand("db_add_node", "-d", databaseName, "-s", member.address, ...unattendedStartFlags),
  );
  await backUpAdmintoolsConf(cluster);
};

/**
 * Throws if a member has too little free disk space for a rebalance. `factor` multiplies the current size of the data,
 * to account for the extra copies that a higher K-safety needs.
 */
async function refuseIfSpaceIsShort(cluster: VerticaContext, guest: Guest, factor = 1): Promise<void> {
  const { tables } = await runQueries(guest, {
    tables: "SELECT sum(used_bytes) FROM projection_storage GROUP BY anchor_table_schema, anchor_table_name",
  });
  const sizes = tables.map(([bytes]) => Number(bytes) * factor);
  const spaceOf = async ({ name }: Member) =>
    [name, await measureDiskUsage(await cluster.guest(name), databasePath, ["*_catalog"])] as const;
  const refusal = checkRebalanceSpace({
    total: sizes.reduce((sum, bytes) => sum + bytes, 0),
    largest: sizes.reduce((largest, bytes) => Math.max(largest, bytes), 0),
    members: Object.fromEntries(await Promise.all(cluster.spec.members.map(spaceOf))),
  });
  if (refusal) throw refusal;
}

/** Sets the node type of the given members, then rebalances all rows across the nodes that are not ephemeral. */
async function setNodeTypeAndRebalance(
  cluster: VerticaContext,
  members: Member[],
  type: "PERMANENT" | "EPHEMERAL",
): Promise<void> {
  await waitForAllNodesUp(cluster);
  const { guest, nodes } = await findRespondingNode(cluster);
  await refuseIfSpaceIsShort(cluster, guest);
  const changing = members
    .map(({ name }) => nodes[name]!)
    .filter(({ isEphemeral }) => isEphemeral !== (type === "EPHEMERAL"));
  await executeStatements(
    guest,
    changing.map(({ id }) => `ALTER NODE ${id} ${type}`),
  );
  await runAdminTool(
    guest,
    "rebalance the database",
    [...vsqlCommand, "-c", "SELECT rebalance_cluster()"],
    rebalanceProgress(guest),
  );
}

export const rebalanceAfterAddingNodes: ActionHandler = handlerThatRunsOncePerStep(async (cluster, members) => {
  await setNodeTypeAndRebalance(cluster, members, "PERMANENT");
  await markMembersAsJoined(cluster, members);
});

export const moveDataOffNodes: ActionHandler = handlerThatRunsOncePerStep((cluster, members) =>
  setNodeTypeAndRebalance(cluster, members, "EPHEMERAL"),
);

const queryKSafety = async (guest: Guest): Promise<number> =>
  Number((await runQueries(guest, { k: kSafetyQuery })).k[0]![0]);

/**
 * Calls `mark_design_ksafe` with the desired K-safety, and throws if the value did not take effect. The check is needed
 * because Vertica only prints a message, without an error, if tables lack buddy projections.
 */
async function markDesignKSafe({ spec }: VerticaContext, guest: Guest): Promise<void> {
  const output = await executeStatements(guest, [`SELECT mark_design_ksafe(${spec.options.kSafety})`]);
  if ((await queryKSafety(guest)) !== spec.options.kSafety)
    throw new Error(
      `cannot set \`kSafety\` to ${spec.options.kSafety}: ${output.trim()}. If tables lack buddy projections, create them and run \`pulumi up\` again`,
    );
}

export async function applyKSafety(cluster: VerticaContext): Promise<void> {
  const { kSafety } = cluster.spec.options;
  await waitForAllNodesUp(cluster);
  const { guest } = await findRespondingNode(cluster);
  const currentKSafety = await queryKSafety(guest);
  if (kSafety > currentKSafety) {
    await refuseIfSpaceIsShort(cluster, guest, (kSafety + 1) / (currentKSafety + 1));
    // No documented SQL function adds buddy projections: `rebalance_cluster` keeps the K-safety. This tool has no flag
    // that turns off its password prompt, so it gets a placeholder, which the trusted local login does not check.
    const commandLine = admintoolsCommand("rebalance_data", "-d", databaseName, "-k", String(kSafety), "-p", "unused");
    await runAdminTool(guest, "replicate all rows for the higher K-safety", commandLine, rebalanceProgress(guest));
  }
  await markDesignKSafe(cluster, guest);
}

/** Removes a member's node from the database and its host from the cluster. The files on its volume are kept. */
export const removeNodeAndHost: ActionHandler = async (cluster, member) => {
  const { guest } = await findRespondingNode(cluster);
  if ((await readAdmintoolsConf(guest)).listed.includes(member.address)) {
    await waitForAllNodesUp(cluster);
    const commandLine = admintoolsCommand(
      "db_remove_node",
      "-d",
      databaseName,
      "-s",
      member.address,
      "--skip-directory-cleanup",
      ...unattendedStartFlags,
    );
    await runAdminTool(guest, `remove ${member.name}`, commandLine, rebalanceProgress(guest));
  }
  if (member.name in (await findRespondingNode(cluster)).nodes)
    throw new Error(
      `cannot remove ${member.name}, because the database still has a node on it. ` +
        "Add the member back and run `pulumi up`, then remove it again",
    );
  await writeVolumeMarker(await cluster.guest(member.name), cluster.spec.owner, member, {
    hasHadData: true,
    left: true,
  });
  await removeHost(cluster, member);
  await backUpAdmintoolsConf(cluster);
};
