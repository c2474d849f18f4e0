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

/** How one member is at this moment, as it says itself. */
export async function report(cluster: MongoDb, { name }: Member): Promise<Report> {
  const guest = await cluster.guest(name);
  const { unit, told } = await serverOf(guest);
  const version = releaseOf(await versionOn(guest, softwareOf(cluster.spec.options, name).server.name));
  const held = await reportIfHeld(guest, { unit, server: "MongoDB", wanted: cluster.spec.state });
  if (held) return { ...held, version };
  if (isDown(unit) && !hasVolume(name) && cluster.spec.state === "stopped")
    return { role: "stopped", state: "held", version };
  if (!told) {
    const wrong = { what: `MongoDB on ${name} is ${unit}` };
    return { role: isDown(unit) ? "down" : "starting", state: unit, version, wrong };
  }
  const what = wrongIn(cluster, name, told);
  const role = hasVolume(name) ? groupOf(name) : "router";
  return { role, state: told.state ?? "silent", lag: lagIn(told), version, ...(what && { wrong: { what } }) };
}

function lagIn(told: Told): Report["lag"] {
  const seconds = ownLagIn(told);
  return seconds === undefined ? undefined : { words: `${seconds} s`, measures: { seconds } };
}

/** What a member says that is not as it should be. */
function wrongIn(cluster: MongoDb, name: string, told: Told): string | undefined {
  if (told.state === undefined) return `MongoDB on ${name} does not answer: ${told.status.errmsg}`;
  if (told.state === "routes") return undefined;
  if (!hasAllData(told)) return `${name} does not serve: it is ${told.state}`;
  if (primaryHostIn(told) === undefined) return `${name} has no primary`;
  const away = told.status.members!.filter(({ health }) => health === 0).map((each) => nameOf(cluster, each.name));
  return away.length > 0 ? `${name} does not reach ${away.join(", ")}` : undefined;
}

/** What the shell prints of an expression, logged in to a member as its administrator. */
export function command({ passwords }: MongoDb, guest: Guest, words: string[]): Promise<string> {
  const shell = sh`mongosh --quiet --norc --nodb --eval 'load("/dev/stdin")' --eval ${words.join(" ")}`;
  return guest.run(`${mongosh} ${shell}`, logIn(guest.name, asAdministrator(passwords[0])));
}
