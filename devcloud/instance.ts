import execa from "execa";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { cacheFolder } from "../tools/cache";
import type { Progress } from "../tools/progress";
import { writeConfiguration } from "./configuration";
import { type Container, findRunningContainer, startContainer, stopContainer } from "./container";
import { initializeDatabases } from "./databases";
import { guestImage, images } from "./image";
import { removeLeftovers } from "./leftovers";
import { detectMirror } from "./mirror";
import { allocateNetwork, connect, disconnect, linkNameOf, type NetworkLayout } from "./network";
import { linkRegions } from "./regions";
import { requireKernelFeatures, requireHostResources } from "./requirements";
import { buildControlPlaneRootfs } from "./rootfs";
import { startAll } from "./start";

/** The files and the container of one OpenStack region. The caller must hold the devcloud's lock. */
export class Instance {
  readonly state: string;
  /**
   * A marker file that is written once seeding has finished. It contains the devcloud's network number. A state folder
   * without it is discarded.
   */
  private readonly seededMarker: string;

  /** `first` is the region whose Keystone a second region uses. It must be running. */
  constructor(
    readonly folder: string,
    private readonly first?: Instance,
  ) {
    this.state = join(folder, "state");
    this.seededMarker = join(this.state, "complete");
  }

  /** Starts OpenStack, whatever state it is in. */
  async start(progress: Progress): Promise<void> {
    const container = await this.ensureContainer(progress);
    if (this.first) await linkRegions(findRunningContainer(this.first.folder)!, container);
    await startAll(container, existsSync(this.seededMarker), progress);
    writeFileSync(this.seededMarker, `${container.place.number}`);
  }

  /**
   * Returns the running container if it was fully seeded. Otherwise starts a new one, and reuses the existing state if
   * that was fully seeded.
   */
  private async ensureContainer(progress: Progress): Promise<Container> {
    const found = findRunningContainer(this.folder);
    if (found && existsSync(this.seededMarker)) return found;
    await this.stopAndCleanUp();
    const imageOf = (name: string) => guestImage(name, progress);
    const { container, tree } = await this.createContainer(Object.keys(images), imageOf, progress);
    if (!existsSync(this.seededMarker)) await initializeDatabases(container, tree, this.state, progress);
    return container;
  }

  /** Starts a container that has the named guest images and runs no daemon yet. `tree` is its root. */
  async createContainer(
    names: string[],
    imageOf: (name: string) => Promise<string>,
    progress: Progress,
  ): Promise<{ container: Container; tree: string }> {
    const { folder, seededMarker } = this;
    await requireHostResources(folder, progress);
    await requireKernelFeatures();
    const [tree, ...trees] = await Promise.all([buildControlPlaneRootfs(progress), ...names.map(imageOf)]);
    await requireKernelFeatures(tree);
    if (!existsSync(seededMarker)) rmSync(folder, { recursive: true, force: true });
    for (const name of ["state", "log", "root"]) mkdirSync(join(folder, name), { recursive: true, mode: 0o700 });
    const place = await allocateNetwork(
      folder,
      existsSync(seededMarker) ? Number(readFileSync(seededMarker, "utf8")) : undefined,
    );
    const first = this.first && {
      etc: join(this.first.folder, "etc"),
      api: findRunningContainer(this.first.folder)!.place.api,
    };
    writeConfiguration(join(folder, "etc"), join(folder, "clouds.yaml"), place, { ...(await detectMirror()), first });
    const container = await startContainer(folder, place, {
      tree,
      images: names.map((name, index) => `${name}=${trees[index]}`),
      packages: await this.preparePackageCache(place),
    });
    await connect(place, container.pid);
    return { container, tree };
  }

  /**
   * Returns the folder for the apt package cache. Two cache servers would corrupt a shared folder, so the first
   * devcloud uses the original and the others use a copy.
   */
  private async preparePackageCache({ number }: NetworkLayout): Promise<string> {
    const [shared, copy] = [cacheFolder("packages"), join(this.state, "packages")];
    if (number === 0) return shared;
    if (!existsSync(copy)) await execa("cp", ["--archive", "--reflink=auto", shared, copy]);
    return copy;
  }

  async remove(): Promise<void> {
    await this.stopAndCleanUp();
    rmSync(this.folder, { recursive: true, force: true });
  }

  private async stopAndCleanUp(): Promise<void> {
    await stopContainer(this.folder);
    await disconnect(this.folder);
    await removeLeftovers(this.state, linkNameOf(this.folder));
  }
}
