import type { Guest } from "../../guest/guest";
import { releaseOf, versionOn } from "../../guest/packages";
import { sh } from "../../guest/shell";
import { isDown } from "../../guest/unit";
import { reportIfHeld } from "../../member/report";
import type { Member } from "../../planning/spec";
import type { Report } from "../datastore";
import { nameOf, type MongoDb } from "./configuration";
import { serverOf } from "./observe";
import { hasAllData, ownLagIn, primaryHostIn, type Told } from "./replication";
import { groupOf, hasVolume } from "./roles";
import { logIn } from "./scripts";
import { asAdministrator, mongosh } from "./shell";
import { softwareOf } from "./vendor";

/** Returns a member's row for the `status` command, based on what the member itself reports. */
export async function report(cluster: MongoDb, { name }: Member): Promise<Report> {
  const guest = await cluster.guest(name);
  const { unit, told: replication } = await serverOf(guest);
  const version = releaseOf(await versionOn(guest, softwareOf(cluster.spec.options, name).server.name));
  const held = await reportIfHeld(guest, { unit, server: "MongoDB", wanted: cluster.spec.state });
  if (held) return { ...held, version };
  if (isDown(unit) && !hasVolume(name) && cluster.spec.state === "stopped")
    return { role: "stopped", state: "held", version };
  if (!replication) {
    const wrong = { what: `MongoDB on ${name} is ${unit}` };
    return { role: isDown(unit) ? "down" : "starting", state: unit, version, wrong };
  }
  const problem = describeProblem(cluster, name, replication);
  const role = hasVolume(name) ? groupOf(name) : "router";
  return {
    role,
    state: replication.state ?? "silent",
    lag: lagReport(replication),
    version,
    ...(problem && { wrong: { what: problem } }),
  };
}

function lagReport(replication: Told): Report["lag"] {
  const seconds = ownLagIn(replication);
  return seconds === undefined ? undefined : { words: `${seconds} s`, measures: { seconds } };
}

/** Returns a description of a member's problem, or undefined if it is healthy. */
function describeProblem(cluster: MongoDb, name: string, replication: Told): string | undefined {
  if (replication.state === undefined) return `MongoDB on ${name} is not responding: ${replication.status.errmsg}`;
  if (replication.state === "routes") return undefined;
  if (!hasAllData(replication)) return `${name} cannot serve data, because its state is ${replication.state}`;
  if (primaryHostIn(replication) === undefined) return `${name} sees no primary in its replica set`;
  const away = replication.status
    .members!.filter(({ health }) => health === 0)
    .map((each) => nameOf(cluster, each.name));
  return away.length > 0 ? `${name} cannot reach ${away.join(", ")}` : undefined;
}

/** Evaluates an expression in mongosh on a member, logged in as the administrator, and returns the output. */
export function command({ passwords }: MongoDb, guest: Guest, args: string[]): Promise<string> {
  const shell = sh`mongosh --quiet --norc --nodb --eval 'load("/dev/stdin")' --eval ${args.join(" ")}`;
  return guest.run(`${mongosh} ${shell}`, logIn(guest.name, asAdministrator(passwords[0])));
}
