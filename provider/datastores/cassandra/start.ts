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

/** Has systemd start the server, now and at each boot. `once` are options of its JVM for this start alone. */
export async function startServer(guest: Guest, once = ""): Promise<void> {
  const options = `JVM_EXTRA_OPTS=${once}`;
  await guest.run(
    [
      letStart,
      sh`[ -d ${dataPath} ] || install -d -o cassandra -g cassandra -m 750 ${dataPath}`,
      once === "" ? sh`rm -f ${onceFile}` : sh`echo ${options} >${onceFile}`,
      startedAtBoots(unit),
      sh`systemctl reset-failed ${unit} 2>/dev/null || true`,
      sh`systemctl start --no-block ${unit}`,
    ].join("\n"),
  );
}

/** From now on a member holds rows of its ring: it starts at boots, and never with an empty data folder. */
export async function markAsMember(cluster: Cassandra, member: Member): Promise<void> {
  const guest = await cluster.guest(member.name);
  await noteFirstFiles(guest);
  await mark(guest, cluster.spec.owner, member, { hasHadData: true, left: false });
  await writeOptions(cluster, member);
}

/** Begins a ring of one member, which is its own seed, once no other runs or has data. */
export const bootstrap: ActionHandler = async (cluster, member) => {
  await refuseWhileAnyIsUp(cluster, member.name);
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

/** Refuses to begin a ring while another member runs or has rows: a second ring beside it would take writes. */
async function refuseWhileAnyIsUp(cluster: Cassandra, first: string): Promise<void> {
  for (const other of [...cluster.spec.members, ...cluster.leaving].filter(({ name }) => name !== first)) {
    const guest = await cluster.guest(other.name);
    const state = await stateOf(guest, unit);
    const [{ hasHadData }] = await lookAtVolume(guest, cluster.spec.owner, other, ":");
    if (!hasEnded(state) || hasHadData)
      throw new Refused(
        "no ring is begun while another member runs or has data",
        `Cassandra on ${other.name} is ${state}${hasHadData ? ", and its volume has had data" : ""}`,
        "run `pulumi up` again: it plans from what it then sees",
      );
  }
}

/** Starts a member that has its rows. */
export const start: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  await refuseOtherThanOthers(cluster, member, server);
  await release(guest, cluster.spec.owner, member);
  await writeOptions(cluster, member);
  await startServer(guest);
  await waitForStart(guest);
  const others = allMemberNames(cluster).filter((name) => name !== member.name);
  await gate(cluster, [member.name], guest, { except: others });
  // The others may take it for down for a while yet.
  const present = await listening(cluster);
  await gate(cluster, present, guest, { except: others.filter((name) => !present.includes(name)) });
};

/** Waits until a server has opened its tables and replayed its commit log, for as long as its disk works. */
const waitForStart = (guest: Guest): Promise<void> =>
  eventually(
    `Cassandra on ${guest.name} to start`,
    { seconds: stillSeconds, every: 2000, log: guest.log, progress: () => traffic(guest) },
    async () => {
      await refuseFailed(guest);
      return (await stateOf(guest, unit)) === "active" || "it does not listen for clients yet";
    },
  );

/** Stops a server: clients leave it first, and all that it has is on its disk. */
export async function stop(guest: Guest): Promise<void> {
  await guest.run(
    sh`systemctl is-active --quiet ${unit} && timeout ${startSeconds} sh -c 'nodetool disablebinary && nodetool drain' >/dev/null 2>&1 || true
timeout ${startSeconds} systemctl stop ${unit}`,
  );
}
