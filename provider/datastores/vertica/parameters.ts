import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { tellerOf } from "./gates";
import { digestOf, noteOn, noteOnAll } from "./notes";
import type { Options } from "./options";
import { database, dba, folder, type Vertica } from "./places";
import { admintools, finish } from "./tools";
import { ask, execute, quoted } from "./vsql";

/** Of the node that is asked: each parameter, its value from the next start on, and whether it has another now. */
export const aboutParameters =
  "SELECT lower(parameter_name), restart_value, is_mismatch FROM configuration_parameters WHERE node_name IN ('ALL', local_node_name())";

/** Whether a parameter waits for a node's restart. That of Spread's encryption waits for one of all nodes together. */
export const waitsForRestart = (rows: string[][]): boolean =>
  rows.some(([name, , isMismatch]) => isMismatch === "t" && name !== "encryptspreadcomm");

/** A parameter that the arguments set: for a member's node, or for the database where `member` is empty. */
type Setting = [member: string, name: string, value: string | number];

const settingsOf = ({ configuration, memberConfiguration }: Options): Setting[] =>
  Object.entries({ "": configuration, ...memberConfiguration }).flatMap(([member, parameters]) =>
    Object.entries(parameters).map(([name, value]): Setting => [member, name, value]),
  );

/** The lines of the note: which parameters we have set, and for whom. Others are people's own, and stay. */
const linesOf = (options: Options): string[] =>
  settingsOf(options)
    .map(([member, name]) => `${member}:${name}`)
    .sort();

/** The wanted parameters of a member that its node shows with another value, in words. */
function differencesOn({ configuration, memberConfiguration }: Options, member: string, rows: string[][]): string[] {
  const shown = new Map(rows.map(([name, value]) => [name, value]));
  return Object.entries({ ...configuration, ...memberConfiguration[member] })
    .filter(([name, value]) => shown.get(name.toLowerCase()) !== String(value))
    .map(([name]) => `${member} shows ${name} as ${shown.get(name.toLowerCase())}`);
}

/** Whether a member has the wanted licence and parameters. `rows` are those of `aboutParameters`. */
export async function isTuned(cluster: Vertica, guest: Guest, rows: string[][]): Promise<boolean> {
  const { options } = cluster.spec;
  if (differencesOn(options, guest.name, rows).length > 0) return false;
  return (await noteOn(guest, "parameters")) === linesOf(options).join("\n") && isLicensed(cluster, guest);
}

async function isLicensed(cluster: Vertica, guest: Guest): Promise<boolean> {
  const { license } = cluster.spec.options;
  return license === undefined || (await noteOn(guest, "license")) === digestOf(cluster, license);
}

/** Writes the licence on a member. Returns what Vertica's tools are told of it: its path, or the Community Edition. */
export async function writeLicense({ spec }: Vertica, guest: Guest): Promise<string> {
  if (spec.options.license === undefined) return "CE";
  await guest.run(sh`mkdir -p ${folder}`);
  await guest.write(`${folder}/license.key`, spec.options.license, { mode: "600", owner: `${dba}:${dba}` });
  return `${folder}/license.key`;
}

/** Gives the database its licence and its parameters. Nodes that it has not yet get theirs by a later call. */
export async function tune(cluster: Vertica): Promise<void> {
  const { options } = cluster.spec;
  const { guest, nodes } = await tellerOf(cluster);
  if (!(await isLicensed(cluster, guest))) {
    await noteOnAll(cluster, "license", "");
    const words = admintools("upgrade_license_key", "-d", database, "-l", await writeLicense(cluster, guest));
    await finish(guest, "install `license`", words);
  }
  if (options.license !== undefined) await noteOnAll(cluster, "license", digestOf(cluster, options.license));

  const guests = await Promise.all(cluster.spec.members.map(({ name }) => cluster.guest(name)));
  const noted = (await Promise.all(guests.map((each) => noteOn(each, "parameters")))).join("\n").split("\n");
  const lines = linesOf(options);
  const former = [...new Set(noted)].filter((line) => line !== "" && !lines.includes(line));
  const { known } = await ask(guest, { known: aboutParameters });
  const isKnown = (name: string) => known.some(([each]) => each === name.toLowerCase());
  const alter = (member: string, change: string): string[] => {
    if (member === "") return [`ALTER DATABASE DEFAULT ${change}`];
    return member in nodes ? [`ALTER NODE ${nodes[member]!.id} ${change}`] : [];
  };
  // Noted before they are set: a run that is cut leaves none that the next one does not know of.
  await noteOnAll(cluster, "parameters", [...former, ...lines].join("\n"));
  await execute(guest, [
    ...former
      .map((line) => line.split(":"))
      .flatMap(([member = "", name = ""]) => (isKnown(name) ? alter(member, `CLEAR ${name}`) : [])),
    ...settingsOf(options).flatMap(([member, name, value]) =>
      alter(member, `SET ${name} = ${typeof value === "number" ? value : quoted(value)}`),
    ),
  ]);
  await noteOnAll(cluster, "parameters", lines.join("\n"));
  await refuseOtherValues(
    options,
    guests.filter(({ name }) => nodes[name]?.state === "UP"),
  );
}

/** Throws where a node shows another value than it was given: each later run would set it again. */
async function refuseOtherValues(options: Options, guests: Guest[]): Promise<void> {
  const of = async (guest: Guest) =>
    differencesOn(options, guest.name, (await ask(guest, { rows: aboutParameters })).rows);
  const differences = (await Promise.all(guests.map(of))).flat();
  if (differences.length === 0) return;
  throw new Error(
    `${differences.join("; ")}. Write it so in \`configuration\`, or clear what a person has set for that node: ALTER NODE … CLEAR …`,
  );
}
