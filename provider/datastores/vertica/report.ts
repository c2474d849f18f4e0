import { reason } from "../../errors";
import type { Guest } from "../../guest/guest";
import { versionOn } from "../../guest/packages";
import { sh } from "../../guest/shell";
import { reportIfHeld } from "../../member/report";
import type { Member } from "../../planning/spec";
import type { Reading, Report } from "../datastore";
import { nodesBy, runsOn } from "./gates";
import { databasePath, type Vertica } from "./places";
import { vsql } from "./vsql";

const shownBy = `sh -c 'tail -n 50 ${databasePath}/*_catalog/vertica.log'`;

/** Returns a member's row for the `status` command, as reported by its own node. */
export async function report(cluster: Vertica, { name }: Member): Promise<Report> {
  const guest = await cluster.guest(name);
  const version = (await versionOn(guest, "vertica")).trim() || undefined;
  if (!(await runsOn(guest))) {
    const held = await reportIfHeld(guest, { unit: "inactive", server: "Vertica", wanted: cluster.spec.state });
    return {
      role: "down",
      state: "DOWN",
      wrong: held ? undefined : { what: `Vertica on ${name} is down`, shownBy },
      ...held,
      version,
    };
  }
  try {
    const nodes = await nodesBy(cluster, guest);
    const nodesNotUp = Object.entries(nodes).flatMap(([other, { state }]) =>
      state === "UP" ? [] : [`${other} as ${state}`],
    );
    const wrong = nodesNotUp.length > 0 ? { what: `${name} sees ${nodesNotUp.join(", ")}`, shownBy } : undefined;
    return { role: nodes[name]?.isEphemeral ? "ephemeral" : "node", state: "UP", version, wrong };
  } catch (error) {
    const wrong = { what: `Vertica on ${name} does not accept connections: ${reason(error)}`, shownBy };
    return { role: "starting", state: "not UP", version, wrong };
  }
}

const clientCommand = sh`cd /; ${vsql}`;

/** Runs SQL statements as the superuser and returns their output. Changes persist only if they include a COMMIT. */
export const command = (_: Vertica, guest: Guest, args: string[]): Promise<string> =>
  guest.run(clientCommand, `${args.join(" ").replace(/;?\s*$/, "")};\n`);

/** Returns the client command that runs SQL from standard input and stops at the first error. */
export const reads = (): Promise<Reading> => Promise.resolve({ command: clientCommand });
