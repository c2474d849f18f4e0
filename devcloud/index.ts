import type execa from "execa";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { acquireFileLock, withFileLock } from "../tools/cache";
import { cassandraRepository, type Major as CassandraMajor } from "../tools/cassandra";
import { type Major, mongoDbRepository } from "../tools/mongodb";
import type { Progress } from "../tools/progress";
import type { Repository } from "../tools/repository";
import { BareGuests, bareImage } from "./bare";
import { s3KeysOf, type S3Access } from "./configuration";
import { type Container, exec as execIn, findRunningContainer } from "./container";
import * as faults from "./faults";
import { ApiProxy } from "./apiProxy";
import { preparedImage } from "./image";
import { Instance } from "./instance";
import { publishRepository, type ServedRepository } from "./packages";
import { setRegionCutOff } from "./regions";
import { requireLinuxAndRoot, requireHostResources } from "./requirements";
import { startAll } from "./start";
import { type Status, readStatus } from "./status";
import { startDaemon, stopDaemon } from "./supervisor";

/** The devcloud's folder. Set DEVCLOUD to another folder to use a separate devcloud. */
export const folder = resolve(dirname(__dirname), process.env.DEVCLOUD ?? ".devcloud");
const firstRegion = new Instance(folder);
const secondRegion = new Instance(`${folder}.two`, firstRegion);
const { state } = firstRegion;
/** Returns the path of a lock file. It is outside the devcloud's folder, because that folder gets deleted. */
const lockFile = (suffix: string) => `${folder}.${suffix}`;

/**
 * The path of the devcloud's clouds.yaml. It defines `devcloud-admin`, and `devcloud` and `devcloud-other`, which are
 * ordinary members of two different projects.
 */
export const cloudsYaml = join(folder, "clouds.yaml");

/** Throws a one-line error with a remedy if this machine cannot run a devcloud. */
export async function checkHostRequirements(progress: Progress): Promise<void> {
  requireLinuxAndRoot();
  if (!findRunningContainer(folder)) await requireHostResources(folder, progress);
}

/** Starts the devcloud, whatever state it is in. */
export const up = (progress: Progress): Promise<void> => runExclusively(progress, () => firstRegion.start(progress));

/** Starts the devcloud with a second region, `RegionTwo`, which shares only Keystone with the first. */
export const upWithSecondRegion = (progress: Progress): Promise<void> =>
  runExclusively(progress, async () => {
    await firstRegion.start(progress);
    await secondRegion.start(progress);
  });

/** Cuts `RegionTwo` off from the first region and from this machine, or connects it again. Its guests keep running. */
export const cutOffSecondRegion = (isCutOff: boolean): Promise<void> =>
  setRegionCutOff(requireRunningContainer(secondRegion), isCutOff);

/** Replaces the devcloud with one that runs guests and no OpenStack. It starts in seconds, and `down` removes it. */
export function upWithoutOpenStack(progress: Progress, image?: string): Promise<BareGuests> {
  return runExclusively(progress, async () => {
    await remove();
    const { container } = await firstRegion.createContainer(
      [bareImage],
      () => preparedImage(progress, image),
      progress,
    );
    return BareGuests.start(container, folder);
  });
}

/** Reserves the devcloud for one demo or test, so that others wait. Returns a function that releases it. */
export function reserve(progress: Progress): Promise<() => void> {
  return acquireFileLock(lockFile("reserved"), () =>
    progress("waiting for another demo or test to release this devcloud"),
  );
}

/** Stops and deletes the devcloud. The build cache is kept. */
export async function down(progress: Progress): Promise<void> {
  await runExclusively(progress, remove);
}

/**
 * Handles Ctrl-C: removes the devcloud if this process is in the middle of changing it, and otherwise leaves it alone.
 */
export async function cleanUpAfterInterrupt(): Promise<void> {
  if (isCommandRunning) await remove();
}

/** Returns the devcloud's status, or undefined if it is down. */
export async function status(): Promise<Status | undefined> {
  requireLinuxAndRoot();
  const container = findRunningContainer(folder);
  return container && readStatus(container);
}

/** Returns the path of a service's log or of a server's console log. */
export async function logFileOf(name: string): Promise<string> {
  const container = requireRunningContainer();
  const service = join(folder, "log", `${name}.log`);
  return existsSync(service)
    ? service
    : join(state, "guests", await faults.guestFolderOf(container, name), "console.log");
}

/** Returns the address at which guests reach this machine. */
export const hostAddress = (): string => requireRunningContainer().place.host;

/** Starts Swift unless it is running, and returns two key pairs for its S3 API. It needs no other OpenStack service. */
export async function objectStore(progress: Progress): Promise<[S3Access, S3Access]> {
  const container = requireRunningContainer();
  await startAll(container, true, progress, ["swift-proxy"]);
  return s3KeysOf(join(folder, "etc"), container.place);
}

/** Adds files, by path, to the root disk of every guest that is created or rebuilt from now on. */
export function addGuestFiles(files: Record<string, string>): void {
  requireRunningContainer();
  for (const [path, content] of Object.entries(files)) {
    const file = join(folder, "etc/guest", path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, content);
  }
}

/** Runs a command in the devcloud's container. */
export function exec(command: string[], options: execa.Options = {}): execa.ExecaChildProcess {
  return execIn(requireRunningContainer(), command, options);
}

/** Suspends all processes of the named servers. Their connections stay open. */
export const freeze = async (servers: string[]): Promise<void> => faults.freeze(requireRunningContainer(), servers);

/** Resumes frozen servers. */
export const thaw = async (servers: string[]): Promise<void> => faults.thaw(requireRunningContainer(), servers);

/**
 * Simulates a simultaneous power loss on the servers, and waits until Nova reports them as SHUTOFF. Unsynced writes to
 * their volumes are lost, and synced writes survive. Root disks lose nothing.
 */
export const powerCut = async (servers: string[]): Promise<void> => faults.powerCut(requireRunningContainer(), servers);

/** Starts SHUTOFF servers and waits until they are ACTIVE, at which point they are only beginning to boot. */
export const powerOn = async (servers: string[]): Promise<void> => faults.powerOn(requireRunningContainer(), servers);

/** Uses up all free space on the volume that a server has mounted on `point`, by writing a file named `filler`. */
export const fillDisk = async (server: string, point: string): Promise<void> =>
  faults.fillDisk(requireRunningContainer(), server, point);

/**
 * Delays the boot of servers that start from now on by a number of seconds. With "never", they never finish booting. 0
 * clears the fault.
 */
export const delayBoots = async (delay: number | "never"): Promise<void> =>
  faults.delayBoots(requireRunningContainer(), delay);

/**
 * Drops all traffic from the servers `from` to the servers `to` on the networks that they share. For a full partition,
 * block the reverse direction too. The fault lasts until `unblockTraffic` is called or a server restarts.
 */
export const blockTraffic = async (from: string[], to: string[]): Promise<void> =>
  faults.blockTraffic(requireRunningContainer(), from, to);

/** Undoes a call of `blockTraffic` with the same servers. */
export const unblockTraffic = async (from: string[], to: string[]): Promise<void> =>
  faults.unblockTraffic(requireRunningContainer(), from, to);

/** Stops one of the services that `status` lists, as if its process had failed permanently. */
export const stopService = async (name: string): Promise<void> => stopDaemon(requireRunningContainer(), name);

/** Starts a stopped service. Returns before the service is ready. */
export const startService = async (name: string): Promise<void> => startDaemon(requireRunningContainer(), name);

/**
 * Serves a Cassandra apt repository that mimics Apache's, which guests cannot reach. The first call on a machine builds
 * it, which takes about a minute.
 */
export const serveCassandra = (major: CassandraMajor, progress: Progress): Promise<PackageSource> =>
  serveRepository(`cassandra-${major}`, () => cassandraRepository(major, progress), progress);

/**
 * Serves a MongoDB apt repository that mimics the official one. The first call builds it, which takes a few minutes.
 */
export const serveMongoDb = (major: Major, progress: Progress): Promise<PackageSource> =>
  serveRepository(`mongodb-${major}`, () => mongoDbRepository(major, progress), progress);

/** An apt source: the text after `deb` in sources.list, and the signing key. */
interface PackageSource {
  source: string;
  key: string;
}

async function serveRepository(
  name: string,
  make: (progress: Progress) => Promise<Repository>,
  progress: Progress,
): Promise<PackageSource> {
  requireRunningContainer();
  const repository = await make(progress);
  const { address: hostAddress, key } = await servePackages(name, repository, progress);
  return { source: `${hostAddress} ${repository.suite} main`, key };
}

/** Lets guests install packages from a folder of apt repositories. */
export async function servePackages(
  name: string,
  repository: Pick<Repository, "folder" | "key">,
  progress: Progress,
): Promise<ServedRepository> {
  requireRunningContainer();
  return withFileLock(lockFile("lock"), reportWaiting(progress), () => publishRepository(state, name, repository));
}

/** Starts a proxy that can fail and delay API requests. Clients reach it through its `cloudsYaml`. */
export const startApiProxy = (): Promise<ApiProxy> => ApiProxy.open(requireRunningContainer().place.inside, cloudsYaml);

function requireRunningContainer(region = firstRegion): Container {
  const found = findRunningContainer(region.folder);
  if (!found) throw new Error("The devcloud is down: run `npm run devcloud -- up`.");
  return found;
}

let isCommandRunning = false;

const reportWaiting = (progress: Progress) => () => progress("waiting for another command on this devcloud to finish");

/** Runs `action` under the devcloud's lock, so that only one command runs at a time. */
async function runExclusively<T>(progress: Progress, action: () => Promise<T>): Promise<T> {
  requireLinuxAndRoot();
  return withFileLock(lockFile("lock"), reportWaiting(progress), async () => {
    isCommandRunning = true;
    return action().finally(() => (isCommandRunning = false));
  });
}

async function remove(): Promise<void> {
  if (existsSync(secondRegion.folder)) await secondRegion.remove();
  await firstRegion.remove();
}
