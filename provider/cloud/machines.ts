import { isSettled, type Cloud } from "./nova";
import { reason, Refused } from "../errors";
import { eventually } from "../eventually";
import { flavorOf, imageOf, unsettled } from "../document/servers";
import type { PendingServerChanges, Member } from "../planning/spec";

/**
 * The flavor and the image last applied to each member's server, if known, by member name. The value is `unsettled` if
 * the outcome of the last change is unknown.
 */
export interface Given {
  flavors: Record<string, string>;
  images: Record<string, string>;
}

/** Timeout for a rebuilt server to print its host keys on the console. */
const keysSeconds = 120;

interface Before {
  known: Member[];
  servers: Record<string, unknown>;
  flavors?: Record<string, string>;
  images?: Record<string, string>;
}

/**
 * Returns each server's flavor and image as recorded in the previous state, or else as requested in that state. New and
 * replaced servers are omitted, because they were created with the requested values.
 */
export function givenBefore(members: Member[], olds?: Before): Given {
  const same = members.filter(({ name, server }) =>
    olds?.known.some((old) => old.name === name && old.server === server),
  );
  const known = (of: (name: string) => string | undefined) =>
    Object.fromEntries(
      same.flatMap(({ name }) => {
        const word = of(name);
        return word === undefined ? [] : [[name, word]];
      }),
    );
  return {
    flavors: known((name) => olds!.flavors?.[name] ?? flavorOf(olds!.servers, name)),
    images: known((name) => olds!.images?.[name] ?? imageOf(olds!.servers)),
  };
}

/**
 * Returns the resizes and rebuilds that are needed because a recorded flavor or image differs from the requested one.
 * Members without a record are skipped.
 */
export function dueOf(names: string[], given: Given, servers: Record<string, unknown>): PendingServerChanges {
  const pending = (given: Record<string, string>, wantedOf: (name: string) => string | undefined) =>
    Object.fromEntries(
      names.flatMap((name) => {
        const wanted = wantedOf(name);
        return wanted !== undefined && given[name] !== undefined && given[name] !== wanted ? [[name, wanted]] : [];
      }),
    );
  return {
    resize: pending(given.flavors, (name) => flavorOf(servers, name)),
    rebuild: pending(given.images, () => imageOf(servers)),
  };
}

/** The remedy to suggest when an operation needs Nova and no credentials are set. */
export const noCloud =
  "provide OpenStack credentials where `pulumi` runs: OS_CLOUD with a clouds.yaml, OS_AUTH_URL and the related variables, or the `cloud` argument";

/** Checks whether a server has the desired flavor or image. */
type Comparison = (nova: Cloud, server: string, wanted: string) => Promise<boolean>;

/**
 * Checks whether a server has the desired flavor. Throws if that flavor has a smaller disk, which Nova would reject.
 */
const hasFlavor: Comparison = async (nova, server, wanted) => {
  const { flavor, disk, status } = await nova.server(server);
  if (flavor === wanted) return status !== "VERIFY_RESIZE";
  const room = await nova.diskOf(wanted);
  if (room < disk)
    throw new Refused(
      "cannot resize a server to a flavor with a smaller disk",
      `the current flavor ${flavor} has ${disk} GiB, and ${wanted} has ${room} GiB`,
      `choose a flavor with a disk of at least ${disk} GiB`,
    );
  return false;
};

/** Checks whether a server has the desired image. A server that boots from a volume has no image, and always passes. */
const hasImage: Comparison = async (nova, server, wanted) => {
  const { image, status } = await nova.server(server);
  return image === undefined || (image === (await nova.imageId(wanted)) && status !== "REBUILD");
};

/** Resizes and rebuilds a cluster's servers, and tracks the flavor and image that were applied to each. */
export class Machines {
  constructor(
    private readonly members: Member[],
    private readonly servers: Record<string, unknown>,
    readonly given: Given,
    private readonly cloud: () => Promise<Cloud | undefined>,
  ) {}

  /**
   * Returns the members whose servers, according to Nova, differ from the desired flavor or image. A server whose
   * record already matches is not checked, so a manual change to it is left alone. If Nova is unavailable, new servers
   * are assumed to match.
   *
   * `unreached` members keep their recorded image. It is the evidence by which a later run accepts their new host keys.
   */
  async pending(unreached: string[] = []): Promise<PendingServerChanges> {
    const [resize, rebuild] = await Promise.all([
      this.differences("flavors", (name) => flavorOf(this.servers, name), hasFlavor),
      this.differences("images", () => imageOf(this.servers), hasImage, unreached),
    ]);
    return { resize, rebuild };
  }

  /** Returns the desired flavor or image of each member whose server fails the comparison. */
  private async differences(
    what: keyof Given,
    wantedOf: (name: string) => string | undefined,
    has: Comparison,
    unrecorded: string[] = [],
  ): Promise<Record<string, string>> {
    const given = this.given[what];
    const differenceOf = async ({ name, server }: Member): Promise<[string, string][]> => {
      const wanted = wantedOf(name);
      if (wanted === undefined || given[name] === wanted) return [];
      const isSame = await this.nova(name)
        .then((nova) => has(nova, server, wanted))
        .catch((error) => {
          if (given[name] !== undefined) throw error;
          return undefined;
        });
      if (isSame && !unrecorded.includes(name)) given[name] = wanted;
      return isSame === false ? [[name, wanted]] : [];
    };
    return Object.fromEntries((await Promise.all(this.members.map(differenceOf))).flat());
  }

  /** Resizes a server to the desired flavor. */
  async resize(member: Member, log: (line: string) => void): Promise<void> {
    const flavor = flavorOf(this.servers, member.name)!;
    await this.give("flavors", member, flavor, (nova) => nova.resize(member.server, flavor, log));
  }

  /** Rebuilds a server with the desired image. Returns the new host keys that its console shows. */
  async rebuild(member: Member, log: (line: string) => void): Promise<string[]> {
    const image = imageOf(this.servers)!;
    const { name, server } = member;
    const nova = await this.nova(name);
    const before = await nova.hostKeys(server);
    await this.giveKeys([member]);
    await this.give("images", member, image, () => nova.rebuild(server, image, log));
    if (before === undefined) {
      log(
        "cannot read the new host keys, because the cloud provides no console log; trusting the first key that the server presents",
      );
      return [];
    }
    let keys: string[] = [];
    await eventually(
      "the console log to show the new host keys",
      { seconds: keysSeconds, every: 1000, log },
      async () => {
        keys = (await nova.hostKeys(server))?.filter((key) => !before.includes(key)) ?? [];
        return keys.length > 0 || "no new keys yet";
      },
    ).catch((error) => log(`${reason(error)}; trusting the first key that the server presents`));
    return keys;
  }

  /**
   * Runs a resize or rebuild and records the result. Nova may continue an action after it has failed here, so the old
   * value is restored only if the server is confirmed to be idle and unchanged.
   */
  private async give(
    what: keyof Given,
    { name, server }: Member,
    wanted: string,
    act: (nova: Cloud) => Promise<void>,
  ): Promise<void> {
    const nova = await this.nova(name);
    const given = this.given[what];
    const [was, before] = [given[name], await nova.server(server)];
    given[name] = unsettled;
    await act(nova).catch(async (error) => {
      const now = await nova.server(server).catch(() => undefined);
      if (was !== undefined && now && isSettled(now) && now.flavor === before.flavor && now.image === before.image)
        given[name] = was;
      throw error;
    });
    given[name] = wanted;
  }

  /**
   * Updates the Nova key pair to the desired public key, for servers that are created or rebuilt from now on. Members
   * share a key pair, which is updated only once.
   */
  async giveKeys(members: Pick<Member, "name" | "server">[] = this.members): Promise<void> {
    const { publicKey } = this.servers;
    const nova = await this.nova(members.map(({ name }) => name).join(", "));
    const keyPairs = new Set(
      (await Promise.all(members.map(({ server }) => nova.server(server)))).map(({ keyPair }) => keyPair),
    );
    for (const keyPair of keyPairs)
      if (typeof publicKey === "string" && keyPair !== undefined) await nova.giveKey(keyPair, publicKey);
  }

  private async nova(name: string): Promise<Cloud> {
    const cloud = await this.cloud();
    if (!cloud)
      throw new Refused(
        "cannot change a server's flavor, image or key without access to Nova",
        `no OpenStack credentials were found, and such a change is pending for ${name}`,
        noCloud,
      );
    return cloud;
  }
}
