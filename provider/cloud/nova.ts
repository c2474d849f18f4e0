import { reason } from "../errors";
import { eventually } from "../eventually";
import { CloudFailed, isOutage, type OpenStack } from "./openstack";
import { isSameKey } from "../security/keys";
import type { Place } from "./placement";

/** What Nova tells of a server. */
export interface Server extends Place {
  /** Nova's own word: ACTIVE, SHUTOFF, VERIFY_RESIZE, ERROR and so on. */
  status: string;
  /** What Nova is about to do with it. */
  task?: string;
  /** The flavor's name, and the GiB of disk that it gives. */
  flavor: string;
  disk: number;
  /** The image's id; undefined of a server that boots from a volume. */
  image?: string;
  /** The name of the key pair that it was made with. */
  keyPair?: string;
  fault?: string;
}

/**
 * Whether Nova does nothing with a server, and it is neither in an error nor in the middle of a resize or a rebuild.
 */
export const isSettled = ({ status, task }: Server): boolean =>
  task === undefined && ["ACTIVE", "SHUTOFF"].includes(status);

/**
 * The few acts on servers that Pulumi's resources would do on all of them at once. Each goes on from wherever an
 * earlier run was cut.
 */
export interface Cloud {
  server(id: string): Promise<Server>;
  /** Gives a server another flavor, for which Nova stops it and starts it again. */
  resize(id: string, flavor: string, log: (line: string) => void): Promise<void>;
  /** GiB of disk that a flavor gives. */
  diskOf(flavor: string): Promise<number>;
  /** Of an image's name. */
  imageId(name: string): Promise<string>;
  /**
   * Gives a server a new disk, made of an image, and starts it: it lets in what its key pair is called now, not when it
   * was made. Its volumes, ports and address stay.
   */
  rebuild(id: string, image: string, log: (line: string) => void): Promise<void>;
  /** Has a key pair of this name hold this public key: for servers that are made or rebuilt from now on. */
  giveKey(keyPair: string, publicKey: string): Promise<void>;
  /**
   * The public host keys that a server's console told last, as cloud-init prints them; none where it tells none,
   * undefined where the cloud shows no console.
   */
  hostKeys(id: string): Promise<string[] | undefined>;
}

/**
 * What Nova answers where it shows no console: not to this user, none that is there, not now, or not with this
 * hypervisor (Nova: os-getConsoleOutput).
 */
const noConsole = [403, 404, 409, 501];

/** Seconds for Nova to stop a server, carry its disk to another host, or make it another, and start it. */
const actSeconds = 3600;

/** Nova's answer about a server. */
interface ServerAnswer {
  server: {
    status: string;
    "OS-EXT-STS:task_state": string | null;
    flavor: { original_name: string; disk: number };
    image: { id: string } | "";
    key_name?: string | null;
    hostId: string;
    "OS-EXT-AZ:availability_zone"?: string;
    fault?: { message: string };
  };
}

/** A name does not identify exactly one image. */
export class UnknownImage extends Error {}

type Say = (line: string) => void;

/** Another flavor or image for a server, as Nova is asked for it. */
interface Change {
  /** What is waited for, in words. */
  waitsFor: string;
  /** The id of the flavor or the image. */
  idOf: () => Promise<string>;
  isDone: (now: Server, id: string) => boolean;
  actionOf: (now: Server, id: string) => object;
  /** What is said when Nova took the request, and left the server as it was. */
  gaveUp: string;
}

export const cloudOf = (openstack: OpenStack): Cloud => new Nova(openstack);

class Nova implements Cloud {
  constructor(private readonly openstack: OpenStack) {}

  async server(id: string): Promise<Server> {
    const { server } = (await this.openstack.ask("compute", `/servers/${id}`)) as ServerAnswer;
    return {
      status: server.status,
      task: server["OS-EXT-STS:task_state"] ?? undefined,
      flavor: server.flavor.original_name,
      disk: server.flavor.disk,
      image: server.image === "" ? undefined : server.image.id,
      keyPair: server.key_name ?? undefined,
      host: server.hostId,
      zone: server["OS-EXT-AZ:availability_zone"],
      fault: server.fault?.message,
    };
  }

  async resize(id: string, flavor: string, log: Say): Promise<void> {
    const change: Change = {
      waitsFor: `Nova to resize the server to ${flavor}`,
      idOf: async () => (await this.flavorNamed(flavor)).id,
      isDone: (now) => now.flavor === flavor,
      actionOf: (_, flavorRef) => ({ resize: { flavorRef } }),
      gaveUp: `Nova gave up to resize the server to ${flavor}: mostly there is no host with room for it. See \`openstack server event list ${id}\``,
    };
    await this.change(id, change, log);
  }

  async rebuild(id: string, image: string, log: Say): Promise<void> {
    const change: Change = {
      waitsFor: `Nova to rebuild the server with ${image}`,
      idOf: () => this.imageId(image),
      isDone: (now, imageRef) => now.image === imageRef,
      actionOf: ({ keyPair }, imageRef) => ({
        rebuild: { imageRef, ...(keyPair !== undefined && { key_name: keyPair }) },
      }),
      gaveUp: `Nova gave up to rebuild the server with ${image}. See \`openstack server event list ${id}\``,
    };
    await this.change(id, change, log);
  }

  async diskOf(flavor: string): Promise<number> {
    return (await this.flavorNamed(flavor)).disk;
  }

  async imageId(name: string): Promise<string> {
    const path = `/images?name=${encodeURIComponent(name)}&status=active`;
    const { images } = (await this.openstack.ask("image", path)) as { images: { id: string }[] };
    if (images.length !== 1)
      throw new UnknownImage(
        `the cloud has ${images.length === 0 ? "no image" : "several images with the name"} ${JSON.stringify(name)}; \`openstack image list\` shows what it has`,
      );
    return images[0]!.id;
  }

  async giveKey(keyPair: string, publicKey: string): Promise<void> {
    const path = `/os-keypairs/${encodeURIComponent(keyPair)}`;
    const present = (await this.openstack.ask("compute", path).catch((error) => {
      if (error instanceof CloudFailed && error.code === 404) return undefined;
      throw error;
    })) as { keypair: { public_key: string } } | undefined;
    if (present && isSameKey(present.keypair.public_key, publicKey)) return;
    // Nova changes no key pair, so it is made again. Servers that are there keep the key that they were given.
    if (present) await this.openstack.drop("compute", path);
    await this.openstack.tell("compute", "/os-keypairs", { keypair: { name: keyPair, public_key: publicKey } });
  }

  async hostKeys(id: string): Promise<string[] | undefined> {
    const console = (await this.openstack
      .tell("compute", `/servers/${id}/action`, { "os-getConsoleOutput": {} })
      .catch((error) => {
        if (error instanceof CloudFailed && noConsole.includes(error.code)) return undefined;
        throw error;
      })) as { output: string } | undefined;
    return console && hostKeysIn(console.output);
  }

  private async flavorNamed(name: string): Promise<{ id: string; disk: number }> {
    const { flavors } = (await this.openstack.ask("compute", "/flavors/detail")) as {
      flavors: { id: string; name: string; disk: number }[];
    };
    const found = flavors.find((flavor) => flavor.name === name);
    if (!found)
      throw new Error(
        `the cloud has no flavor ${JSON.stringify(name)} that this project may use; \`openstack flavor list\` shows what it has`,
      );
    return found;
  }

  /** Changes a server, and waits until it runs again. Goes on from wherever an earlier run was cut. */
  private async change(id: string, { waitsFor, idOf, isDone, actionOf, gaveUp }: Change, log: Say): Promise<void> {
    let isAskedFor = false;
    let wanted: string | undefined;
    const busyWith = this.settler(id);
    await outlastOutages(waitsFor, log, async () => {
      wanted ??= await idOf();
      const now = await this.server(id);
      const busy = await busyWith(now);
      if (busy !== undefined) return busy;
      if (isDone(now, wanted)) return this.start(now, id);
      if (isAskedFor) throw new Error(gaveUp);
      isAskedFor = await this.act(id, actionOf(now, wanted));
      return "it is asked for";
    });
  }

  /**
   * Makes a function that says what Nova is still doing with a server, and nothing once that is settled. A resize that
   * waits for it is confirmed: the server was shut down in order, what it holds is on its volume, and to go back is
   * another resize.
   */
  private settler(id: string): (now: Server) => Promise<string | undefined> {
    let isConfirmed = false;
    return async (now) => {
      if (now.status === "ERROR")
        throw new Error(
          `Nova says that the server is in ERROR: ${now.fault ?? "and nothing of why"}. See \`openstack server show ${id}\` and \`openstack server event list ${id}\``,
        );
      if (now.task !== undefined) return `it is ${now.status}, ${now.task}`;
      if (now.status === "VERIFY_RESIZE") {
        // Until the resize is confirmed Nova answers 400 to a second request, and still calls the server so.
        isConfirmed ||= await this.act(id, { confirmResize: null }, [400, 409]);
        return "it is being confirmed";
      }
      isConfirmed = false;
      return isSettled(now) ? undefined : `it is ${now.status}`;
    };
  }

  /**
   * Asks Nova for an act on a server. False where it answers with one of the codes in `busy`: it is about to do
   * something else with the server.
   */
  private async act(id: string, action: object, busy = [409]): Promise<boolean> {
    try {
      await this.openstack.tell("compute", `/servers/${id}/action`, action);
      return true;
    } catch (error) {
      if (error instanceof CloudFailed && busy.includes(error.code)) return false;
      throw error;
    }
  }

  /** Starts a server that does not run. True once it runs, else what is waited for. */
  private async start(now: Server, id: string): Promise<true | string> {
    if (now.status === "ACTIVE") return true;
    return (await this.act(id, { "os-start": null })) ? "it is being started" : "it cannot be started yet";
  }
}

/** Waits for what Nova does, also while it answers nobody: it may go on meanwhile. */
const outlastOutages = (what: string, log: Say, check: () => Promise<true | string>): Promise<void> =>
  eventually(what, { seconds: actSeconds, every: 500, log }, () =>
    check().catch((error) => {
      if (isOutage(error)) return reason(error);
      throw error;
    }),
  );

/** The public host keys that cloud-init has printed on a console. */
function hostKeysIn(output: string): string[] {
  // Each boot prints them: the last ones count.
  const [, keys = ""] =
    /^[^]*-----BEGIN SSH HOST KEY KEYS-----([^]*?)-----END SSH HOST KEY KEYS-----/.exec(output) ?? [];
  return keys
    .split("\n")
    .map((line) => /(?:ssh|ecdsa)-\S+ \S+/.exec(line)?.[0] ?? "")
    .filter(Boolean);
}
