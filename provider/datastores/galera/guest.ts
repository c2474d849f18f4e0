import type { Guest } from "../../guest/guest";
import { allMemberNames, type RunContext } from "../../member/runContext";
import type { Options } from "./options";
import { vendors, type Vendor } from "./vendors/vendor";

/** A connection to a member's server, plus the commands and paths of its database vendor (MariaDB or Percona). */
export interface GaleraGuest extends Guest {
  readonly vendor: Vendor;
}

/** Adds the database vendor's commands and paths to a connection. */
export const toGaleraGuest = ({ name, probe, run, write, log }: Guest, vendor: Vendor): GaleraGuest => ({
  name,
  probe,
  run,
  write,
  log,
  vendor,
});

/** Connects to a member of a Galera cluster. */
export const connectToMember = async (
  cluster: Pick<RunContext<Options>, "guest" | "spec">,
  name: string,
): Promise<GaleraGuest> => toGaleraGuest(await cluster.guest(name), vendors[cluster.spec.options.vendor]);

/** Connects to all members except the named one. This includes members that are being removed. */
export function connectToOtherMembers(cluster: RunContext<Options>, name: string): Promise<GaleraGuest[]> {
  const others = allMemberNames(cluster).filter((other) => other !== name);
  return Promise.all(others.map((other) => connectToMember(cluster, other)));
}
