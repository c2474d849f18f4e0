import type { NovaAccess } from "./access";
import { FlavorLookupError, isSameFlavor, type FlavorDetails } from "./flavors";
import { isServerIdle, type NovaClient } from "./nova";
import { errorMessage, Refused } from "../errors";
import { waitUntil } from "../waiting";
import { requestedRegionOf } from "../document/regions";
import { requestedFlavorOf, requestedImageOf, unknownFlavorOrImageMarker } from "../document/servers";
import type { PendingServerChanges, Member } from "../planning/spec";

/**
 * The flavor and the image last applied to each member's server, by member name. A value is `unknownFlavorOrImageMarker` if
 * the outcome of the last resize or rebuild is unknown.
 */
export interface AppliedFlavorsAndImages {
  flavors: Record<string, string>;
  images: Record<string, string>;
  /** The members that lack the desired image, and whose servers boot from a volume that Nova cannot rebuild. */
  notRebuildable?: string[];
}

/** Timeout for a rebuilt server to print its host keys on the console. */
const hostKeysTimeoutSeconds = 120;

interface PreviousState {
  known: Member[];
  servers: Record<string, unknown>;
  flavors?: Record<string, string>;
  images?: Record<string, string>;
  notRebuildable?: string[];
}

/**
 * Returns each server's flavor and image according to the previous Pulumi state. If the state does not record what was
 * applied, its inputs are used instead. New and replaced servers are omitted, because they already have the desired
 * flavor and image.
 */
export function storedFlavorsAndImages(members: Member[], olds?: PreviousState): AppliedFlavorsAndImages {
  const keptMembers = members.filter(({ name, server }) =>
    olds?.known.some((old) => old.name === name && old.server === server),
  );
  const collect = (valueOf: (name: string) => string | undefined) =>
    Object.fromEntries(
      keptMembers.flatMap(({ name }) => {
        const value = valueOf(name);
        return value === undefined ? [] : [[name, value]];
      }),
    );
  const notRebuildable = olds?.notRebuildable?.filter((member) => keptMembers.some(({ name }) => name === member));
  return {
    ...(notRebuildable?.length && { notRebuildable }),
    flavors: collect((name) => olds!.flavors?.[name] ?? requestedFlavorOf(olds!.servers, name)),
    images: collect((name) => olds!.images?.[name] ?? requestedImageOf(olds!.servers, name)),
  };
}

/**
 * Returns the servers to resize or rebuild, by comparing each recorded flavor and image with the desired one. Members
 * with no recorded flavor or image are skipped, and so are rebuilds that Nova cannot perform.
 */
export function findPendingServerChanges(
  names: string[],
  given: AppliedFlavorsAndImages,
  servers: Record<string, unknown>,
): PendingServerChanges {
  const pending = (given: Record<string, string>, desiredOf: (name: string) => string | undefined) =>
    Object.fromEntries(
      names.flatMap((name) => {
        const desired = desiredOf(name);
        return desired !== undefined && given[name] !== undefined && given[name] !== desired ? [[name, desired]] : [];
      }),
    );
  return {
    resize: pending(given.flavors, (name) => requestedFlavorOf(servers, name)),
    rebuild: pending(given.images, (name) =>
      given.notRebuildable?.includes(name) ? undefined : requestedImageOf(servers, name),
    ),
  };
}

/** The remedy to suggest when an operation needs Nova and no credentials are set. */
export const missingCredentialsAdvice =
  "provide OpenStack credentials where `pulumi` runs: OS_CLOUD with a clouds.yaml, OS_AUTH_URL and the related variables, or the `cloud` argument";

/** Checks whether a server has the desired flavor or image. */
type Comparison = (nova: NovaClient, server: string, desired: string) => Promise<boolean>;

/**
 * Checks whether a server has the desired flavor. Throws if that flavor has a smaller disk, which Nova would reject.
 */
const hasFlavor: Comparison = async (nova, server, desired) => {
  const { flavor, bootsFromVolume, status } = await nova.server(server);
  // A server keeps its flavor after the cloud has retired it.
  const target = await nova.flavor(desired).catch((error) => {
    if (error instanceof FlavorLookupError && flavor.name === desired) return flavor;
    throw error;
  });
  if (isSameFlavor(flavor, target)) return status !== "VERIFY_RESIZE";
  const { disk } = flavor;
  if (target.disk < disk && !bootsFromVolume)
    throw new Refused(
      "cannot resize a server to a flavor with a smaller disk",
      `the current flavor ${flavor.name} has ${disk} GiB, and ${desired} has ${target.disk} GiB`,
      `choose a flavor with a disk of at least ${disk} GiB`,
    );
  return false;
};

/** Checks whether a server has the desired image. */
const hasImage: Comparison = async (nova, server, desired) => {
  const { image, status } = await nova.server(server);
  return image === (await nova.image(desired)).id && status !== "REBUILD";
};

/** Resizes and rebuilds a cluster's servers, and tracks the flavor and image that were applied to each. */
export class ServerUpdater {
  constructor(
    private readonly members: Member[],
    private readonly servers: Record<string, unknown>,
    readonly given: AppliedFlavorsAndImages,
    private readonly cloud: NovaAccess,
  ) {}

  /**
   * Asks Nova which servers still need a resize or a rebuild, and records the values of those that need none.
   * - If the state already records the desired value, the server is not checked. Manual changes are thus left alone.
   * - If a new server cannot be checked, it is assumed to have the desired flavor and image.
   * - `unreached` lists the members that have no SSH connection. Their recorded image stays as it is, because a later
   *   run needs the old image to detect the rebuild and accept the new SSH host keys.
   */
  async pending(unreached: string[] = []): Promise<PendingServerChanges> {
    const [resize, rebuild] = await Promise.all([
      this.differences("flavors", (name) => requestedFlavorOf(this.servers, name), hasFlavor),
      this.differences("images", (name) => requestedImageOf(this.servers, name), hasImage, unreached),
    ]);
    return { resize, rebuild: await this.omitImpossibleRebuilds(rebuild) };
  }

  /** Records the members whose servers Nova cannot rebuild, and returns the other rebuilds. */
  private async omitImpossibleRebuilds(rebuilds: Record<string, string>): Promise<Record<string, string>> {
    const checks = this.members
      .filter(({ name }) => name in rebuilds)
      .map(async ({ name, server }) => {
        const nova = await this.nova(name);
        const { bootsFromVolume } = await nova.server(server);
        return bootsFromVolume && !(await nova.canRebuildRootVolume(server)) ? [name] : [];
      });
    const impossible = (await Promise.all(checks)).flat();
    if (impossible.length > 0) this.given.notRebuildable = impossible;
    else delete this.given.notRebuildable;
    return Object.fromEntries(Object.entries(rebuilds).filter(([name]) => !impossible.includes(name)));
  }

  /** Returns the desired flavor or image, by member name, for each server that does not have it yet. */
  private async differences(
    field: "flavors" | "images",
    desiredOf: (name: string) => string | undefined,
    matches: Comparison,
    unrecorded: string[] = [],
  ): Promise<Record<string, string>> {
    const given = this.given[field];
    const findDifference = async ({ name, server }: Member): Promise<[string, string][]> => {
      const desired = desiredOf(name);
      if (desired === undefined || given[name] === desired) return [];
      const isSame = await this.nova(name)
        .then((nova) => matches(nova, server, desired))
        .catch((error) => {
          if (given[name] !== undefined) throw error;
          return undefined;
        });
      if (isSame && !unrecorded.includes(name)) given[name] = desired;
      return isSame === false ? [[name, desired]] : [];
    };
    return Object.fromEntries((await Promise.all(this.members.map(findDifference))).flat());
  }

  async desiredFlavor({ name }: Member): Promise<FlavorDetails> {
    return (await this.nova(name)).flavor(requestedFlavorOf(this.servers, name)!);
  }

  /** Resizes a server to the desired flavor. */
  async resize(member: Member, log: (line: string) => void): Promise<void> {
    const flavor = requestedFlavorOf(this.servers, member.name)!;
    await this.applyAndRecord("flavors", member, flavor, (nova) => nova.resize(member.server, flavor, log));
  }

  /** Rebuilds a server with the desired image. Returns the new host keys that its console shows. */
  async rebuild(member: Member, log: (line: string) => void): Promise<string[]> {
    const image = requestedImageOf(this.servers, member.name)!;
    const { name, server } = member;
    const nova = await this.nova(name);
    const before = await nova.hostKeys(server);
    await this.updateKeyPairs([member]);
    await this.applyAndRecord("images", member, image, () => nova.rebuild(server, image, log));
    if (before === undefined) {
      log(
        "cannot read the new host keys, because the cloud provides no console log; trusting the first key that the server presents",
      );
      return [];
    }
    let keys: string[] = [];
    await waitUntil(
      "the console log to show the new host keys",
      { seconds: hostKeysTimeoutSeconds, every: 1000, log },
      async () => {
        keys = (await nova.hostKeys(server))?.filter((key) => !before.includes(key)) ?? [];
        return keys.length > 0 || "no new keys yet";
      },
    ).catch((error) => log(`${errorMessage(error)}; trusting the first key that the server presents`));
    return keys;
  }

  /**
   * Runs a resize or rebuild, and records the server's new flavor or image. After a failure, the value is recorded as
   * unknown, because Nova may still complete the action. The old value is kept only if the server is idle and
   * unchanged.
   */
  private async applyAndRecord(
    field: "flavors" | "images",
    { name, server }: Member,
    desired: string,
    action: (nova: NovaClient) => Promise<void>,
  ): Promise<void> {
    const nova = await this.nova(name);
    const given = this.given[field];
    const [recorded, before] = [given[name], await nova.server(server)];
    given[name] = unknownFlavorOrImageMarker;
    await action(nova).catch(async (error) => {
      const current = await nova.server(server).catch(() => undefined);
      if (
        recorded !== undefined &&
        current &&
        isServerIdle(current) &&
        isSameFlavor(current.flavor, before.flavor) &&
        current.image === before.image
      )
        given[name] = recorded;
      throw error;
    });
    given[name] = desired;
  }

  /**
   * Puts the desired SSH public key into the Nova key pair that the members in each region share. This affects only
   * servers that are created or rebuilt from now on.
   */
  async updateKeyPairs(members: Pick<Member, "name" | "server" | "region">[] = this.members): Promise<void> {
    const { publicKey } = this.servers;
    for (const region of new Set(members.map((member) => member.region))) {
      const local = members.filter((member) => member.region === region);
      const nova = await this.nova(local.map(({ name }) => name).join(", "), region);
      const details = await Promise.all(local.map(({ server }) => nova.server(server)));
      for (const keyPair of new Set(details.map((server) => server.keyPair)))
        if (typeof publicKey === "string" && keyPair !== undefined) await nova.setKeyPair(keyPair, publicKey);
    }
  }

  private async nova(name: string, region = requestedRegionOf(this.servers, name)): Promise<NovaClient> {
    const cloud = await this.cloud(region);
    if (!cloud)
      throw new Refused(
        "cannot change a server's flavor, image or key without access to Nova",
        `no OpenStack credentials were found, and such a change is pending for ${name}`,
        missingCredentialsAdvice,
      );
    return cloud;
  }
}
