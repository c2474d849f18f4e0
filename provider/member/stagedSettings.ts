import { basename } from "node:path/posix";
import { errorMessage } from "../errors";
import type { Guest } from "../guest/guest";
import { parseKeyValues, sh } from "../guest/shell";
import type { Member } from "../planning/spec";
import type { RunContext } from "./runContext";

/**
 * The directory of configuration files that wait for their member's restart. No check proves that a server starts with
 * a setting, so a member gets such a file only when it is its turn, and the others would still survive a reboot.
 *
 * A reboot empties the directory. The member then counts as not configured, and the next run stages the files again.
 */
const stagingDirectory = "/run/datastores/staged";

/** Returns the path at which a configuration file waits for the restart. */
export const stagedPathOf = (path: string): string => `${stagingDirectory}/${basename(path)}`;

/** Returns the path at which a replaced configuration file is kept until the server has started without it. */
export const previousPathOf = (path: string): string => `${path}.previous`;

/** Returns a shell word for the path of a configuration file's newest version: the staged one, if there is one. */
export const newestVersionShellWord = (path: string): string =>
  sh`"$(ls ${stagedPathOf(path)} 2>/dev/null || echo ${path})"`;

/** Reads the newest version of a configuration file, or returns an empty string if there is none. */
export const readNewestVersion = (guest: Guest, path: string): Promise<string> =>
  guest.probe(`cat ${newestVersionShellWord(path)} 2>/dev/null || true`);

interface WriteOptions {
  mode?: string;
  owner?: string;
  /** Set if the server is running and needs a restart to apply the file. */
  isStaged: boolean;
}

/** Writes or stages a configuration file. Returns whether its newest version has changed. */
export async function writeConfigurationFile(
  guest: Guest,
  path: string,
  text: string,
  { isStaged, ...file }: WriteOptions,
): Promise<boolean> {
  const staged = stagedPathOf(path);
  if (isStaged) {
    await guest.run(sh`mkdir -p ${stagingDirectory}`);
    return guest.write(staged, text, file);
  }
  const wrote = await guest.write(path, text, file);
  // A previous version from before this change must never be restored.
  const obsolete = await findExisting(guest, wrote ? [staged, previousPathOf(path)] : [staged]);
  if (obsolete.length > 0) await guest.run(sh`rm ${obsolete}`);
  return wrote || obsolete.length > 0;
}

async function findExisting(guest: Guest, paths: string[]): Promise<string[]> {
  const found = (await guest.probe(sh`ls ${paths} 2>/dev/null || true`)).split("\n");
  return paths.filter((path) => found.includes(path));
}

/** How a datastore's restart installs staged files. */
export interface StagedRestart<Context> {
  /** Returns the server's systemd unit, and the files that may be staged. */
  targets(cluster: Context, member: Member): { unit: string; files: string[] };
  /** Starts a stopped member with the files that it has, and waits until it is back. */
  start(cluster: Context, member: Member): Promise<void>;
}

/**
 * Wraps the handler of a step that restarts a member. The wrapper first installs the member's staged files. If the
 * server then does not start, it restores the previous files and starts the server again. The step fails either way.
 */
export const withStagedSettings =
  <Context extends RunContext, Rest extends unknown[]>(
    handler: (cluster: Context, member: Member, ...rest: Rest) => Promise<void>,
    { targets, start }: StagedRestart<Context>,
  ) =>
  async (cluster: Context, member: Member, ...rest: Rest): Promise<void> => {
    const { unit, files } = targets(cluster, member);
    const installed = await installStagedFiles(await cluster.guest(member.name), files);
    if (installed.length === 0) return handler(cluster, member, ...rest);
    // A resize reboots the server, so each use of the guest asks for the current connection.
    const guest = () => cluster.guest(member.name);
    try {
      await handler(cluster, member, ...rest);
    } catch (error) {
      if (
        !(await guest().then(
          (each) => hasFailedToStart(each, unit),
          () => false,
        ))
      )
        throw error;
      await restorePreviousFiles(await guest(), unit, installed);
      const outcome = await start(cluster, member).then(
        () => "is running with them again",
        (failure: unknown) => `did not start with them either (${errorMessage(failure)})`,
      );
      throw new Error(
        `${errorMessage(error)}. The previous settings were restored, and ${member.name} ${outcome}. Correct or revert the change of settings, then run \`pulumi up\``,
        { cause: error },
      );
    }
    await (await guest()).run(sh`rm -f ${installed.map(previousPathOf)}`);
  };

/**
 * Installs the staged versions of these files, and keeps the versions that they replace. Returns the files with which
 * the server has yet to start, including those that an earlier run installed before it failed.
 */
async function installStagedFiles(guest: Guest, files: string[]): Promise<string[]> {
  const existing = await findExisting(guest, [...files.map(stagedPathOf), ...files.map(previousPathOf)]);
  const staged = files.filter((path) => existing.includes(stagedPathOf(path)));
  for (const path of staged)
    await guest.run(sh`[ -e ${previousPathOf(path)} ] || cp -p ${path} ${previousPathOf(path)}
cp -p ${stagedPathOf(path)} ${path}.new; sync ${previousPathOf(path)} ${path}.new
mv ${path}.new ${path}; rm ${stagedPathOf(path)}`);
  if (staged.some((path) => path.endsWith(".service"))) await guest.run("systemctl daemon-reload");
  return files.filter((path) => staged.includes(path) || existing.includes(previousPathOf(path)));
}

/** Checks whether a unit has failed, or systemd is retrying its start. */
async function hasFailedToStart(guest: Guest, unit: string): Promise<boolean> {
  const { ActiveState, SubState, NRestarts } = parseKeyValues(
    await guest.probe(sh`systemctl show -p ActiveState -p SubState -p NRestarts ${unit}`),
  );
  return (
    ActiveState === "failed" || SubState === "auto-restart" || (ActiveState === "activating" && Number(NRestarts) > 0)
  );
}

const restorePreviousFiles = (guest: Guest, unit: string, files: string[]): Promise<string> =>
  guest.run(
    [
      ...files.map((path) => sh`[ ! -e ${previousPathOf(path)} ] || mv ${previousPathOf(path)} ${path}`),
      sh`sync ${files}; systemctl daemon-reload; systemctl stop ${unit}; systemctl reset-failed ${unit} 2>/dev/null || true`,
    ].join("\n"),
  );
