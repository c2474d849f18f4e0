import type { Guest } from "../../provider/guest/guest";

/**
 * Has apt take a guest's packages for an older release: then it upgrades them to the one that they are, as their own
 * scripts have it. Package sources offer one release alone.
 */
export const takeForOlder = (guest: Guest, beginnings: string[]): Promise<string> =>
  guest.probe(
    `perl -00 -i -pe 's/^(Version: .*)$/$1~old/m if /^Package: (${beginnings.join("|")})/; s/\\(= ([^)]*)\\)/(= $1~old)/g if /^Package: (${beginnings.join("|")})/' /var/lib/dpkg/status`,
  );
