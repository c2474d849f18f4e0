import type { Guest } from "../../guest/guest";
import { parseUpstreamVersion, readInstalledVersion } from "../../guest/packages";
import { sh } from "../../guest/shell";
import { isUnitDown } from "../../guest/unit";
import { statusRowIfStoppedOnPurpose } from "../../member/report";
import type { Member } from "../../planning/spec";
import type { MemberStatusRow } from "../datastore";
import { memberNameOfHost, type MongoDbContext } from "./configuration";
import { queryServerState } from "./observe";
import {
  isPrimaryOrSecondary,
  isTooStale,
  selfReportedLagSeconds,
  reportedPrimaryHost,
  type ReplicationInfo,
} from "./replication";
import { memberGroupNameOf, memberHasDataVolume } from "./roles";
import { renderLoginScript } from "./mongoshScripts";
import { administratorCredentials, mongoshShellPrefix } from "./mongosh";
import { softwareForMember } from "./vendor";

/** Returns a member's row for the `status` command, based on what the member itself reports. */
export async function reportMemberStatus(cluster: MongoDbContext, { name }: Member): Promise<MemberStatusRow> {
  const guest = await cluster.guest(name);
  const { unit, told: replication } = await queryServerState(guest);
  const version = parseUpstreamVersion(
    await readInstalledVersion(guest, softwareForMember(cluster.spec.options, name).server.name),
  );
  const held = await statusRowIfStoppedOnPurpose(guest, { unit, server: "MongoDB", wanted: cluster.spec.state });
  if (held) return { ...held, version };
  if (isUnitDown(unit) && !memberHasDataVolume(name) && cluster.spec.state === "stopped")
    return { role: "stopped", state: "held", version };
  if (!replication) {
    const wrong = { what: `MongoDB on ${name} is ${unit}` };
    return { role: isUnitDown(unit) ? "down" : "starting", state: unit, version, wrong };
  }
  const problem = describeProblem(cluster, name, replication);
  const role = memberHasDataVolume(name) ? memberGroupNameOf(name) : "router";
  return {
    role,
    state: replication.state ?? "silent",
    lag: lagReport(replication),
    version,
    ...(problem && { wrong: { what: problem } }),
  };
}

function lagReport(replication: ReplicationInfo): MemberStatusRow["lag"] {
  const seconds = selfReportedLagSeconds(replication);
  return seconds === undefined ? undefined : { words: `${seconds} s`, measures: { seconds } };
}

/** Returns a description of a member's problem, or undefined if it is healthy. */
function describeProblem(cluster: MongoDbContext, name: string, replication: ReplicationInfo): string | undefined {
  if (replication.state === undefined) return `MongoDB on ${name} is not responding: ${replication.status.errmsg}`;
  if (replication.state === "routes") return undefined;
  if (isTooStale(replication))
    return `${name} has fallen off the oplog; \`pulumi refresh\` and \`pulumi up\` resync it`;
  if (!isPrimaryOrSecondary(replication)) return `${name} cannot serve data, because its state is ${replication.state}`;
  if (reportedPrimaryHost(replication) === undefined) return `${name} sees no primary in its replica set`;
  const away = replication.status
    .members!.filter(({ health }) => health === 0)
    .map((each) => memberNameOfHost(cluster, each.name));
  return away.length > 0 ? `${name} cannot reach ${away.join(", ")}` : undefined;
}

/** Evaluates an expression in mongosh on a member, logged in as the administrator, and returns the output. */
export function evalInMongosh({ passwords }: MongoDbContext, guest: Guest, args: string[]): Promise<string> {
  const shell = sh`mongosh --quiet --norc --nodb --eval 'load("/dev/stdin")' --eval ${args.join(" ")}`;
  return guest.run(
    `${mongoshShellPrefix} ${shell}`,
    renderLoginScript(guest.name, administratorCredentials(passwords[0])),
  );
}
