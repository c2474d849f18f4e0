import { createHash } from "node:crypto";
import execa from "execa";
import { existsSync } from "node:fs";
import { eventually } from "./eventually";

/**
 * The network addresses of one devcloud. The host reaches the devcloud over one veth link, and the guests' network is
 * routed through that link. Each devcloud has its own address ranges.
 */
export interface NetworkLayout {
  number: number;
  /** The name of the link's host end. `host` and `inside` are the addresses of its two ends. */
  link: string;
  host: string;
  inside: string;
  api: string;
  guests: string;
  gateway: string;
  firstGuest: string;
  lastGuest: string;
  /** The subnet for floating IPs. */
  floating: string;
  floatingGateway: string;
  firstFloating: string;
  lastFloating: string;
}

const maxNetworks = 200;

type AddressBuilder = (part: string) => string;

/** Returns the addresses for a network number. They are in 198.18.0.0/15, which is reserved for network testing. */
function networkLayoutOf(folder: string, number: number): NetworkLayout {
  const [link, inside] = [linkNameOf(folder), `198.19.${number}.2`];
  const [guests, floating] = ["18", "19"].map((net) => (part: string) => `198.${net}.${number}.${part}`) as [
    AddressBuilder,
    AddressBuilder,
  ];
  return {
    number,
    link,
    inside,
    host: `198.19.${number}.1`,
    api: `http://${inside}`,
    guests: guests("0/24"),
    gateway: guests("1"),
    firstGuest: guests("10"),
    lastGuest: guests("254"),
    floating: floating("128/25"),
    floatingGateway: floating("129"),
    firstFloating: floating("130"),
    lastFloating: floating("254"),
  };
}

/**
 * Returns the name of a devcloud's link. It is derived from the folder, so the link's owner is known from its creation.
 */
export const linkNameOf = (folder: string) =>
  `devcloud-${createHash("sha256").update(folder).digest("hex").slice(0, 6)}`;

const peerOf = (link: string) => link.replace("devcloud", "inside");

/**
 * Allocates a network for the devcloud in `folder`: its previous one, or else the first free one. The route to the
 * guests acts as a lock, because the kernel lets only one process add it.
 */
export async function allocateNetwork(folder: string, previousNumber?: number): Promise<NetworkLayout> {
  const link = linkNameOf(folder);
  await removeOrphanedLinks();
  await ip(`link add ${link} type veth peer name ${peerOf(link)}`);
  await execa("ip", ["link", "set", link, "alias", folder]);
  await ip(`link set ${link} up`);
  for (const number of previousNumber === undefined ? Array(maxNetworks).keys() : [previousNumber]) {
    const layout = networkLayoutOf(folder, number);
    const { failed, stderr } = await execa(
      "ip",
      ["route", "add", layout.guests, "via", layout.inside, "dev", link, "onlink"],
      { reject: false },
    );
    if (failed && !stderr.includes("File exists")) throw new Error(`ip route add ${layout.guests}: ${stderr}`);
    if (failed) continue;
    await ip(`address add ${layout.host}/30 dev ${link}`);
    await ip(`route add ${layout.floating} via ${layout.inside} dev ${link} onlink`);
    return layout;
  }
  await disconnect(folder);
  throw new Error(
    previousNumber === undefined
      ? `Cannot allocate a network, because all ${maxNetworks} devcloud networks are in use. See \`ip route\`.`
      : `Cannot use the network ${networkLayoutOf(folder, previousNumber).guests}, because another devcloud has taken it. Find that devcloud with \`ip route\` and \`ip link\`, and take it down. Or take this devcloud down and recreate it on a free network.`,
  );
}

/** Connects the host to the network namespace of process `pid`. */
export async function connect({ link, inside }: NetworkLayout, pid: number): Promise<void> {
  await ip(`link set ${peerOf(link)} netns ${pid} name host`);
  await ipInNamespace(pid, `address add ${inside}/30 dev host`);
  await ipInNamespace(pid, "link set host up");
}

/**
 * Removes orphaned links. A link is orphaned if its devcloud's folder is gone and both ends are still on the host,
 * which happens when its creator was killed before moving one end into a container.
 */
async function removeOrphanedLinks(): Promise<void> {
  const links = JSON.parse((await ip("-json link show type veth")).stdout) as { ifname: string; ifalias?: string }[];
  const hostLinks = new Set(links.map(({ ifname }) => ifname));
  const orphans = links.filter(
    ({ ifname, ifalias }) =>
      ifname.startsWith("devcloud-") && hostLinks.has(peerOf(ifname)) && ifalias && !existsSync(ifalias),
  );
  for (const { ifname } of orphans) await execa("ip", ["link", "delete", ifname], { reject: false });
}

/**
 * Deletes the link, which also removes its peer, address and routes. The kernel may be deleting it too, because it does
 * so shortly after the namespace is destroyed.
 */
export async function disconnect(folder: string): Promise<void> {
  const link = linkNameOf(folder);
  await execa("ip", ["link", "delete", link], { reject: false });
  await eventually(
    "the devcloud's link to be deleted",
    10,
    async () => (await execa("ip", ["link", "show", "dev", link], { reject: false })).failed || undefined,
  );
}

const ip = (command: string) => execa("ip", command.split(" "));
const ipInNamespace = (pid: number, command: string) =>
  execa("nsenter", ["--target", `${pid}`, "--net", "ip", ...command.split(" ")]);
