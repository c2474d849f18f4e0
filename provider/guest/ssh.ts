import { createHash } from "node:crypto";
import type { Duplex } from "node:stream";
import type { Config } from "node-ssh";
import type { ServerHostKeyAlgorithm } from "ssh2";
import type { Access } from "../document/inputs";
import { reason, TimedOut, WrongHostKey } from "../errors";
import { eventually } from "../eventually";
import { guestOver, printOver, type Feed, type Follow } from "./commands";
import { close, hasDropped, watchForDrop } from "./drops";
import { fed } from "./feed";
import type { Guest } from "./guest";
import { onlyUnder } from "./lease";
import type { Session } from "./session";

/** Seconds a server may take from ACTIVE to a first login. */
const bootSeconds = 180;
/** Asked for in this order, so that a host shows the same one of its keys each time. */
const hostKeyAlgorithms: ServerHostKeyAlgorithm[] = [
  "ssh-ed25519",
  "ecdsa-sha2-nistp256",
  "rsa-sha2-512",
  "rsa-sha2-256",
];
/**
 * The algorithms by which a host shows a key of another type than this one. A key begins with the length of its type's
 * name, and then that name.
 */
const algorithmsBut = (key: Buffer, algorithms: ServerHostKeyAlgorithm[]): ServerHostKeyAlgorithm[] => {
  const type = key.toString("latin1", 4, 4 + key.readUInt32BE(0));
  return algorithms.filter((algorithm) => algorithm.replace(/^rsa-sha2-.*/, "ssh-rsa") !== type);
};

export interface Target {
  name: string;
  address: string;
  /** Fingerprints (`SHA256:…`) of which the host must show one; undefined on first contact. */
  pins?: string[];
  /** The argument in which people give its host key. */
  argument?: string;
}

/** One connection to one guest, and the fingerprint it showed. */
export interface Connection {
  guest: Guest;
  fingerprint: string;
  /** Whether it let in a former key alone. */
  byFormer: boolean;
  follow: Follow;
  feed: Feed;
  /** Whether the network or the guest has ended the connection. */
  readonly dropped?: boolean;
  close(): void;
}

/** The machine that guests are reached through, and the fingerprint it showed. */
export interface Bastion {
  fingerprint: string;
  byFormer: boolean;
  /** A way to port 22 of a guest. */
  tunnel(address: string): Promise<Duplex>;
  /** Whether the network or the bastion has ended the connection. */
  readonly dropped?: boolean;
  close(): void;
}

type Tunnels = Pick<Bastion, "tunnel">;

const fingerprint = (key: Buffer) => `SHA256:${createHash("sha256").update(key).digest("base64").replace(/=+$/, "")}`;

/** The fingerprints of a host's public keys as `ssh-keyscan` prints them: lines of [host] type base64. */
export const fingerprintsOf = (keys: string, argument: string): string[] => {
  const found = keys
    .trim()
    .split(/\s+/)
    .filter((word) => word.startsWith("AAAA"));
  if (found.length === 0) throw new Error(`${argument}: not a public host key; give it as ssh-keyscan prints it`);
  return found.map((key) => fingerprint(Buffer.from(key, "base64")));
};

/**
 * In OpenSSH's own form: PKCS#8, which `openssl genpkey` writes, ssh2 does not read. What the parser says may quote the
 * key.
 */
async function openSsh(privateKey: string): Promise<string> {
  const { parsePrivateKey } = await import("sshpk");
  try {
    return parsePrivateKey(privateKey).toString("ssh-private");
  } catch {
    throw new Error(
      "access.privateKey must be an unencrypted private key in OpenSSH or PEM form: give what is in the key's file, whole",
    );
  }
}

/** What servers are given of a private key. */
export async function publicHalf(privateKey: string): Promise<string> {
  const { parsePrivateKey } = await import("sshpk");
  return parsePrivateKey(privateKey).toPublic().toString("ssh");
}

/** Dials until the guest lets us in: a server that is ACTIVE may still be booting. */
export async function connect(target: Target, session: Session, through?: Tunnels): Promise<Connection> {
  const kind = through ? "guest behind a bastion" : "guest";
  const way = { kind, login: { username: session.access.user }, through } as const;
  const { ssh, shown, byFormer } = await dial(target, session, way);
  const print = printOver(ssh, target.name, session);
  return {
    guest: guestOver(ssh, target.name, session),
    fingerprint: shown,
    byFormer,
    get dropped() {
      return hasDropped(ssh);
    },
    close: () => close(ssh),
    follow: (command, to, until) => print(command, command, to, { until }),
    feed: (command, from, to) => print(`${onlyUnder(session.run)}\n${fed(command)}`, command, to, { from }),
  };
}

/** Dials the machine that guests are reached through. */
export async function connectBastion(
  target: Target,
  session: Session,
  { user, port }: NonNullable<Access["bastion"]>,
): Promise<Bastion> {
  const { ssh, shown, byFormer } = await dial(target, session, { kind: "bastion", login: { username: user, port } });
  return {
    fingerprint: shown,
    byFormer,
    tunnel: (address) => ssh.forwardOut("127.0.0.1", 0, address, 22),
    get dropped() {
      return hasDropped(ssh);
    },
    close: () => close(ssh),
  };
}

/** How a host is dialed: what it is, as which user and at which port, and over which bastion. */
interface Way {
  kind: keyof typeof hints;
  login: Pick<Config, "username" | "port">;
  through?: Tunnels;
}

/** Dials a host until it lets us in. It must show one of the known host keys, if there are any. */
async function dial(target: Target, session: Session, { kind, login, through }: Way) {
  // Loaded only when a guest is dialed: a preview with nothing to do would wait for it in vain.
  const { NodeSSH } = await import("node-ssh");
  let shown = "";
  let ssh = new NodeSSH();
  const privateKeys = await Promise.all([session.access.privateKey, ...(session.former ?? [])].map(openSsh));
  /** Which of the private keys is tried next. */
  let turn = 0;
  /** A host has a key of each type, and the one that is known may not be the first that it shows. */
  let algorithms = hostKeyAlgorithms;
  const unknownKeys: string[] = [];
  const attempt = async (): Promise<true | string> => {
    ssh = new NodeSSH();
    const before = unknownKeys.length;
    try {
      await ssh.connect({
        ...login,
        ...(through ? { sock: await through.tunnel(target.address) } : { host: target.address }),
        privateKey: privateKeys[turn],
        readyTimeout: 10_000,
        keepaliveInterval: 5_000,
        algorithms: { serverHostKey: algorithms },
        hostVerifier: (key: Buffer) => {
          shown = fingerprint(key);
          if (target.pins?.includes(shown) ?? true) return true;
          unknownKeys.push(shown);
          algorithms = algorithmsBut(key, algorithms);
          return false;
        },
      });
      // A command is several small packets: the kernel would hold each back until the one before is confirmed, 40 ms
      // later.
      ssh.connection?.setNoDelay(true);
      watchForDrop(ssh);
      return true;
    } catch (error) {
      ssh.dispose();
      const hasNoOtherKey = algorithms.length === 0 || reason(error).includes("no matching host key format");
      if (unknownKeys.length > 0 && hasNoOtherKey) throw wrongHostKey(target, unknownKeys[0]!, error);
      if (unknownKeys.length > before) return attempt();
      // Each attempt tries one of the private keys, until the host lets one in.
      if (reason(error).includes(refused)) turn = (turn + 1) % privateKeys.length;
      return reason(error);
    }
  };
  await eventually(
    `SSH to ${target.name} (${target.address})`,
    { seconds: session.seconds ?? bootSeconds, every: 250, log: session.log },
    attempt,
  ).catch((error) => {
    if (error instanceof TimedOut) error.message += `. ${hintOf(kind, error)}`;
    throw error;
  });
  if (target.pins === undefined) session.log(`${target.name} shows the host key ${shown}; trusted on first use`);
  return { ssh, shown, byFormer: turn > 0 };
}

const wrongHostKey = ({ name, address, pins, argument }: Target, shown: string, cause: unknown): Error =>
  new WrongHostKey(
    `${name} (${address}) shows the host key ${shown}, expected ${pins!.join(" or ")}: ` +
      `another machine answers there, or its keys were made anew. If that is known, give the new key in ${argument ?? "access.hostKeys"}`,
    { cause },
  );

/** What ssh2 says where no key is let in. */
const refused = "authentication methods failed";

const keptOut =
  "Is access.user the user that the image makes, and was the server made with the public half of access.privateKey?";
const boots = "`openstack console log show` tells whether it booted";

/** What keeps most people out. */
const hints = {
  guest: {
    keptOut,
    silent: `May this machine reach port 22 there (access.allowedCidrs, routes), or is access.bastion needed? ${boots}`,
  },
  bastion: {
    keptOut: "Is access.bastion.user right, and does that user let the public half of access.privateKey in?",
    silent: "May this machine reach it, at access.bastion.host and access.bastion.port?",
  },
  "guest behind a bastion": {
    keptOut,
    silent: `May the bastion reach port 22 there (access.allowedCidrs, routes)? ${boots}`,
  },
};

const hintOf = (kind: Way["kind"], error: TimedOut): string =>
  hints[kind][error.message.includes(refused) ? "keptOut" : "silent"];
