import { Refused } from "../../errors";
import { eventually } from "../../eventually";
import { letStart } from "../../guest/guard";
import type { Guest } from "../../guest/guest";
import { sh, startedAtBoots } from "../../guest/shell";
import { traffic } from "../../guest/traffic";
import { hasEnded, stateOf } from "../../guest/unit";
import { lookAtVolume, mark, release } from "../../guest/volume";
import { allMemberNames } from "../../member/runContext";
import { refuseOtherThanOthers } from "../../member/versions";
import type { Member } from "../../planning/spec";
import { dataPath, optionsFile, optionsText, server } from "./configuration";
import type { Cassandra } from "./cql";
import { noteFirstFiles } from "./files";
import { gate, listening, refuseFailed, startSeconds } from "./gates";
import { writeOptions, type ActionHandler } from "./prepare";
import { stillSeconds } from "./streams";
import { onceFile, unit } from "./unit";

/** Starts the server with systemd, and enables it at boot. `oneTimeOptions` are JVM options for this start only. */
export async function startServer(guest: Guest, oneTimeOptions = ""): Promise<void> {
  const options = `JVM_EXTRA_OPTS=${oneTimeOptions}`;
  await guest.run(
    [
      letStart,
      sh`[ -d ${dataPath} ] || install -d -o cassandra -g cassandra -m 750 ${dataPath}`,
      oneTimeOptions === "" ? sh`rm -f ${onceFile}` : sh`echo ${options} >${onceFile}`,
      startedAtBoots(unit),
      sh`systemctl reset-failed ${unit} 2>/dev/null || true`,
      sh`systemctl start --no-block ${unit}`,
    ].join("\n"),
  );
}

/**
 * Marks a member as holding the ring's data. From then on it starts at boot, but never with an empty data directory.
 */
export async function markAsMember(cluster: Cassandra, member: Member): Promise<void> {
  const guest = await cluster.guest(member.name);
  await noteFirstFiles(guest);
  await mark(guest, cluster.spec.owner, member, { hasHadData: true, left: false });
  await writeOptions(cluster, member);
}

/** Bootstraps a ring of one member, which is its own seed. No other member may be running or have data. */
export const bootstrap: ActionHandler = async (cluster, member) => {
  await refuseIfOthersRunOrHaveData(cluster, member.name);
  const guest = await cluster.guest(member.name);
  await refuseOtherThanOthers(cluster, member, server);
  await guest.write(optionsFile, optionsText(cluster.spec, member, cluster.authority, [member]), {
    mode: "600",
    owner: "cassandra:cassandra",
  });
  await startServer(guest);
  await gate(cluster, [member.name], guest);
  await markAsMember(cluster, member);
};

/** Refuses to bootstrap while another member is running or has data, because two separate rings would accept writes. */
async function refuseIfOthersRunOrHaveData(cluster: Cassandra, first: string): Promise<void> {
  for (const other of [...cluster.spec.members, ...cluster.leaving].filter(({ name }) => name !== first)) {
    const guest = await cluster.guest(other.name);
    const state = await stateOf(guest, unit);
    const [{ hasHadData }] = await lookAtVolume(guest, cluster.spec.owner, other, ":");
    if (!hasEnded(state) || hasHadData)
      throw new Refused(
        "cannot bootstrap a new ring while another member is running or has data",
        `Cassandra on ${other.name} is ${state}${hasHadData ? ", and its volume has held data" : ""}`,
        "run `pulumi up` again to plan from the current state",
      );
  }
}

/** Starts a member that already has its data, and waits until the ring sees it as up. */
export const start: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  await refuseOtherThanOthers(cluster, member, server);
  await release(guest, cluster.spec.owner, member);
  await writeOptions(cluster, member);
  await startServer(guest);
  await waitForStart(guest);
  const others = allMemberNames(cluster).filter((name) => name !== member.name);
  await gate(cluster, [member.name], guest, { except: others });
  // The other members may still see it as down for a while.
  const listeningNames = await listening(cluster);
  await gate(cluster, listeningNames, guest, { except: others.filter((name) => !listeningNames.includes(name)) });
};

/** Waits until a server has opened its tables and replayed its commit log, for as long as it shows disk activity. */
const waitForStart = (guest: Guest): Promise<void> =>
  eventually(
    `Cassandra on ${guest.name} to start`,
    { seconds: stillSeconds, every: 2000, log: guest.log, progress: () => traffic(guest) },
    async () => {
      await refuseFailed(guest);
      return (await stateOf(guest, unit)) === "active" || "it does not listen for clients yet";
    },
  );

/** Stops a server, after disconnecting its clients and flushing its data to disk with `nodetool drain`. */
export async function stop(guest: Guest): Promise<void> {
  await guest.run(
    sh`systemctl is-active --quiet ${unit} && timeout ${startSeconds} sh -c 'nodetool disablebinary && nodetool drain' >/dev/null 2>&1 || true
timeout ${startSeconds} systemctl stop ${unit}`,
  );
}
