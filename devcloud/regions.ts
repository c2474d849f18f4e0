import execa from "execa";
import { runShell, type Container } from "./container";

/** Connects the containers of two devclouds, and routes each one's API and guests to the other. */
export async function linkRegions(first: Container, second: Container): Promise<void> {
  // The link of a previous second region disappears only some time after its container.
  await runShell(first, "ip link delete region 2>/dev/null || true");
  const end = ({ pid }: Container) => ["name", "region", "netns", `${pid}`];
  await execa("ip", ["link", "add", ...end(first), "type", "veth", "peer", ...end(second)]);
  await route(first, second);
  await route(second, first);
}

const route = (from: Container, { place: to }: Container): Promise<string> =>
  runShell(
    from,
    `set -e; ip link set region up; ip address add ${from.place.inside}/32 dev region
ip route add ${to.inside} dev region; ip route add ${to.guests} via ${to.inside} dev region`,
  );

/**
 * Drops all traffic between a region and the outside, or restores it. The other region, its API and the host are then
 * out of reach, but its guests keep running and reach each other.
 */
export async function setRegionCutOff(region: Container, isCutOff: boolean): Promise<void> {
  const change = isCutOff ? "-I" : "-D";
  const rules = ["host", "region"].flatMap((link) => [`PREROUTING -i ${link}`, `POSTROUTING -o ${link}`]);
  await runShell(region, rules.map((rule) => `iptables -t mangle ${change} ${rule} -j DROP`).join(" && "));
}
