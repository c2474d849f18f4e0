import { errorMessage } from "../../errors";
import type { Guest } from "../../guest/guest";
import { readInstalledVersion } from "../../guest/packages";
import { sh } from "../../guest/shell";
import { statusRowIfStoppedOnPurpose } from "../../member/report";
import type { Member } from "../../planning/spec";
import type { StdinCommand, MemberStatusRow } from "../datastore";
import { queryNodes, isVerticaRunning } from "./gates";
import { databasePath, type VerticaContext } from "./layout";
import { vsqlCommand } from "./vsql";

const shownBy = `sh -c 'tail -n 50 ${databasePath}/*_catalog/vertica.log'`;

/** Returns a member's row for the `status` command, as reported by its own node. */
export async function reportMemberStatus(cluster: VerticaContext, { name }: Member): Promise<MemberStatusRow> {
  const guest = await cluster.guest(name);
  const version = (await readInstalledVersion(guest, "vertica")).trim() || undefined;
  if (!(await isVerticaRunning(guest))) {
    const held = await statusRowIfStoppedOnPurpose(guest, {
      unit: "inactive",
      server: "Vertica",
      wanted: cluster.spec.state,
    });
    return {
      role: "down",
      state: "DOWN",
      wrong: held ? undefined : { what: `Vertica on ${name} is down`, shownBy },
      ...held,
      version,
    };
  }
  try {
    const nodes = await queryNodes(cluster, guest);
    const nodesNotUp = Object.entries(nodes).flatMap(([other, { state }]) =>
      state === "UP" ? [] : [`${other} as ${state}`],
    );
    const wrong = nodesNotUp.length > 0 ? { what: `${name} sees ${nodesNotUp.join(", ")}`, shownBy } : undefined;
    return { role: nodes[name]?.isEphemeral ? "ephemeral" : "node", state: "UP", version, wrong };
  } catch (error) {
    const wrong = { what: `Vertica on ${name} does not accept connections: ${errorMessage(error)}`, shownBy };
    return { role: "starting", state: "not UP", version, wrong };
  }
}

const clientCommand = sh`cd /; ${vsqlCommand}`;

/** Runs SQL statements as the superuser and returns their output. Autocommit is off, so data changes need a COMMIT. */
export const runSqlCommand = (_: VerticaContext, guest: Guest, args: string[]): Promise<string> =>
  guest.run(clientCommand, `${args.join(" ").replace(/;?\s*$/, "")};\n`);

/** Returns the client command that runs SQL from standard input and stops at the first error. */
export const sqlStdinCommand = (): Promise<StdinCommand> => Promise.resolve({ command: clientCommand });
