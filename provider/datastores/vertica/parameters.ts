import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { findRespondingNode } from "./gates";
import { secretDigest, readVolumeMetadata, writeMetadataToAllVolumes } from "./volumeNotes";
import type { Options } from "./options";
import { databaseName, adminUser, configDirectory, type VerticaContext } from "./layout";
import { admintoolsCommand, runAdminTool } from "./tools";
import { runQueries, executeStatements, sqlLiteral } from "./vsql";

/**
 * The SQL query for the configuration parameters of the connected node. Each row has three columns: the parameter's
 * name, its value after the next restart, and whether its current value is different.
 */
export const parametersQuery =
  "SELECT lower(parameter_name), restart_value, is_mismatch FROM configuration_parameters WHERE node_name IN ('ALL', local_node_name())";

/**
 * Checks whether this node must restart for a changed parameter to take effect. EncryptSpreadComm is ignored, because
 * it takes effect only when all nodes restart together.
 */
export const isRestartPending = (rows: string[][]): boolean =>
  rows.some(([name, , isMismatch]) => isMismatch === "t" && name !== "encryptspreadcomm");

/** A configuration parameter from the arguments. It applies to one member's node, or to all if `member` is empty. */
type Setting = [member: string, name: string, value: string | number];

const settingsOf = ({ configuration, memberConfiguration }: Options): Setting[] =>
  Object.entries({ "": configuration, ...memberConfiguration }).flatMap(([member, parameters]) =>
    Object.entries(parameters).map(([name, value]): Setting => [member, name, value]),
  );

/**
 * Returns one `member:name` line for each configuration parameter that this package sets. The lines are stored on the
 * data volumes, so that a later run clears only these parameters and never those that users set by hand.
 */
const parameterNoteLines = (options: Options): string[] =>
  settingsOf(options)
    .map(([member, name]) => `${member}:${name}`)
    .sort();

/** Describes each parameter whose value on a member's node differs from the desired value. */
function describeDifferences(
  { configuration, memberConfiguration }: Options,
  member: string,
  rows: string[][],
): string[] {
  const reported = new Map(rows.map(([name, value]) => [name, value]));
  return Object.entries({ ...configuration, ...memberConfiguration[member] })
    .filter(([name, value]) => reported.get(name.toLowerCase()) !== String(value))
    .map(([name]) => `${member} reports ${name} as ${reported.get(name.toLowerCase())}`);
}

/** Returns whether a member has the desired licence and parameters. `rows` is the result of `parametersQuery`. */
export async function hasDesiredLicenseAndParameters(
  cluster: VerticaContext,
  guest: Guest,
  rows: string[][],
): Promise<boolean> {
  const { options } = cluster.spec;
  if (describeDifferences(options, guest.name, rows).length > 0) return false;
  return (
    (await readVolumeMetadata(guest, "parameters")) === parameterNoteLines(options).join("\n") &&
    isLicensed(cluster, guest)
  );
}

async function isLicensed(cluster: VerticaContext, guest: Guest): Promise<boolean> {
  const { license } = cluster.spec.options;
  return license === undefined || (await readVolumeMetadata(guest, "license")) === secretDigest(cluster, license);
}

/**
 * Writes the licence file on a member. Returns the licence argument for Vertica's tools: the file's path, or `CE` for
 * the Community Edition.
 */
export async function writeLicense({ spec }: VerticaContext, guest: Guest): Promise<string> {
  if (spec.options.license === undefined) return "CE";
  await guest.run(sh`mkdir -p ${configDirectory}`);
  await guest.write(`${configDirectory}/license.key`, spec.options.license, {
    mode: "600",
    owner: `${adminUser}:${adminUser}`,
  });
  return `${configDirectory}/license.key`;
}

/** Applies the licence and the parameters. Parameters of nodes that have not joined yet are left for a later call. */
export async function applyLicenseAndParameters(cluster: VerticaContext): Promise<void> {
  const { options } = cluster.spec;
  const { guest, nodes } = await findRespondingNode(cluster);
  if (!(await isLicensed(cluster, guest))) {
    await writeMetadataToAllVolumes(cluster, "license", "");
    const commandLine = admintoolsCommand(
      "upgrade_license_key",
      "-d",
      databaseName,
      "-l",
      await writeLicense(cluster, guest),
    );
    await runAdminTool(guest, "install the licence", commandLine);
  }
  if (options.license !== undefined)
    await writeMetadataToAllVolumes(cluster, "license", secretDigest(cluster, options.license));

  const guests = await Promise.all(cluster.spec.members.map(({ name }) => cluster.guest(name)));
  const recorded = (await Promise.all(guests.map((each) => readVolumeMetadata(each, "parameters"))))
    .join("\n")
    .split("\n");
  const lines = parameterNoteLines(options);
  const removed = [...new Set(recorded)].filter((line) => line !== "" && !lines.includes(line));
  const { known } = await runQueries(guest, { known: parametersQuery });
  const isKnown = (name: string) => known.some(([each]) => each === name.toLowerCase());
  const alter = (member: string, change: string): string[] => {
    if (member === "") return [`ALTER DATABASE DEFAULT ${change}`];
    return member in nodes ? [`ALTER NODE ${nodes[member]!.id} ${change}`] : [];
  };
  // Record the parameters before setting them, so that an interrupted run leaves none untracked.
  await writeMetadataToAllVolumes(cluster, "parameters", [...removed, ...lines].join("\n"));
  await executeStatements(guest, [
    ...removed
      .map((line) => line.split(":"))
      .flatMap(([member = "", name = ""]) => (isKnown(name) ? alter(member, `CLEAR ${name}`) : [])),
    ...settingsOf(options).flatMap(([member, name, value]) =>
      alter(member, `SET ${name} = ${typeof value === "number" ? value : sqlLiteral(value)}`),
    ),
  ]);
  await writeMetadataToAllVolumes(cluster, "parameters", lines.join("\n"));
  await verifyReportedValues(
    options,
    guests.filter(({ name }) => nodes[name]?.state === "UP"),
  );
}

/**
 * Throws if a node reports a parameter value that differs from the desired one. Without this check, every later `pulumi
 * up` would try to set the parameter again.
 */
async function verifyReportedValues(options: Options, guests: Guest[]): Promise<void> {
  const differencesFor = async (guest: Guest) =>
    describeDifferences(options, guest.name, (await runQueries(guest, { rows: parametersQuery })).rows);
  const differences = (await Promise.all(guests.map(differencesFor))).flat();
  if (differences.length === 0) return;
  throw new Error(
    `cannot apply the configuration: ${differences.join("; ")}. ` +
      "Write the value in `configuration` exactly as Vertica reports it. " +
      "If the parameter was set manually on a node, clear it with ALTER NODE … CLEAR …",
  );
}
