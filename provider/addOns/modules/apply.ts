import { posix } from "node:path";
import { modulesOfMember, type Module } from "../../document/addOns";
import { waitForApt } from "../../guest/apt";
import { writeFiles } from "../../guest/files";
import type { Guest } from "../../guest/guest";
import { findMissingPackages, installPackages } from "../../guest/packages";
import { sh } from "../../guest/shell";
import type { RunContext } from "../../member/runContext";
import type { Member } from "../../planning/spec";
import { addOnFolderOf, sha256 } from "../installation";
import type { MemberAddOn } from "../support";
import { runModuleScript, waitForScript } from "./scripts";
import { checkModulePath } from "./validate";

const folder = addOnFolderOf("modules");
const stateFile = `${folder}/state.json`;

/** The record of one module on a member. It is written before the first change, and gets a checksum after the last. */
interface AppliedModule {
  name: string;
  paths: string[];
  /** Set only once the module has been applied, so that a module whose script never worked can be removed. */
  removeScript?: string;
  checksum?: string;
}

async function readApplied(guest: Guest): Promise<AppliedModule[]> {
  return JSON.parse(await guest.probe(sh`cat ${stateFile} 2>/dev/null || echo []`)) as AppliedModule[];
}

async function updateApplied(guest: Guest, name: string, module?: Omit<AppliedModule, "name">): Promise<void> {
  const others = (await readApplied(guest)).filter((each) => each.name !== name);
  await guest.write(stateFile, JSON.stringify(module ? [...others, { name, ...module }] : others), { mode: "600" });
}

const sortedFilesOf = ({ files = {} }: Module) => Object.entries(files).sort(([a], [b]) => (a < b ? -1 : 1));

function checksumOf(module: Module): string {
  const files = sortedFilesOf(module).map(([path, { content, mode, owner }]) => [path, content, mode, owner]);
  return sha256(JSON.stringify([module.packages, files, module.script, module.removeScript]));
}

/** The copy of a file that a module has replaced. A folder in its place means that there was no file. */
const originalOf = (path: string): string => `${folder}/original-${sha256(path)}`;

async function saveOriginals(guest: Guest, module: string, paths: string[]): Promise<void> {
  for (const path of paths) {
    const parent = (await guest.probe(sh`realpath -m ${posix.dirname(path)}`)).replace(/\n$/, "");
    const reason = checkModulePath(posix.join(parent, posix.basename(path)));
    if (reason) throw new Error(`${path} leads through a link, and the module ${module} ${reason}`);
    const copy = originalOf(path);
    await guest.run(sh`[ ! -d ${path} ] || { echo ${path} is a folder >&2; exit 1; }
if [ -e ${copy} ] || [ -L ${copy} ]; then :; elif [ -e ${path} ] || [ -L ${path} ]; then cp -aT ${path} ${copy}.new; mv -T ${copy}.new ${copy}; else mkdir ${copy}; fi`);
  }
}

/** Puts back the files that a module has replaced, and deletes those that it has added. */
async function restoreOriginals(guest: Guest, paths: string[]): Promise<void> {
  for (const path of paths) {
    const copy = originalOf(path);
    await guest.run(
      sh`if [ -d ${copy} ] && [ ! -L ${copy} ]; then rm -f ${path}; rmdir ${copy}; elif [ -e ${copy} ] || [ -L ${copy} ]; then mv -T ${copy} ${path}; fi`,
    );
  }
}

async function applyModule(guest: Guest, member: Member, [name, module]: [string, Module]): Promise<void> {
  const previous = (await readApplied(guest)).find((each) => each.name === name) ?? { name, paths: [] };
  const checksum = checksumOf(module);
  if (previous.checksum === checksum) return;
  guest.log(`applying the module ${name}`);
  const files = sortedFilesOf(module);
  const paths = files.map(([path]) => path);
  await updateApplied(guest, name, {
    removeScript: previous.removeScript,
    paths: [...new Set([...previous.paths, ...paths])],
  });
  // An installed package is left out, because it may be one of the database's, which are on hold.
  const missing = await findMissingPackages(guest, ["python3", ...(module.packages ?? [])]);
  if (missing.length > 0) await installPackages(guest, missing);
  await saveOriginals(guest, name, paths);
  const specs = files.map(
    ([path, { content, mode = "644", owner }]) => [path, { text: content, mode, owner }] as const,
  );
  await writeFiles(guest, Object.fromEntries(specs));
  if (module.script) await runModuleScript(guest, member, name, module.script);
  await updateApplied(guest, name, { paths, removeScript: module.removeScript, checksum });
}

/** Removes modules and files before it adds any, because a path may move from one module to another. */
async function converge(cluster: RunContext, member: Member): Promise<void> {
  const guest = await cluster.guest(member.name);
  const desired = new Map(modulesOfMember(cluster.addOns ?? {}, member.name));
  await guest.run(sh`install -d -m 700 ${folder}`);
  await waitForScript(guest);
  // A module's script may call apt, which fails while the packages of other features are being installed.
  await waitForApt(guest, 1800);
  for (const { name, paths, removeScript } of await readApplied(guest)) {
    const module = desired.get(name);
    const kept = paths.filter((path) => Object.hasOwn(module?.files ?? {}, path));
    if (module && kept.length === paths.length) continue;
    await updateApplied(guest, name, { paths, removeScript });
    if (!module && removeScript) await runModuleScript(guest, member, name, removeScript);
    await restoreOriginals(
      guest,
      paths.filter((path) => !kept.includes(path)),
    );
    await updateApplied(guest, name, module && { paths: kept, removeScript });
  }
  for (const entry of desired) await applyModule(guest, member, entry);
}

export const modulesAddOn: MemberAddOn = {
  async isCurrent(cluster, { name }) {
    const applied = await readApplied(await cluster.guest(name));
    const desired = modulesOfMember(cluster.addOns!, name);
    const isApplied = ([each, module]: [string, Module]) =>
      applied.some((other) => other.name === each && other.checksum === checksumOf(module));
    return applied.length === desired.length && desired.every(isApplied);
  },
  apply: converge,
  async remove(cluster, member) {
    await converge(cluster, member);
    await (await cluster.guest(member.name)).run(sh`rm -rf ${folder}`);
  },
};
