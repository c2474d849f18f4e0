import type { Guest } from "../../provider/guest/guest";

/**
 * Marks a guest's installed packages as an older release, so that apt upgrades them and runs their maintainer scripts.
 * The package sources offer only one release.
 */
export const takeForOlder = (guest: Guest, beginnings: string[]): Promise<string> =>
  guest.probe(
    `perl -00 -i -pe 's/^(Version: .*)$/$1~old/m if /^Package: (${beginnings.join("|")})/; s/\\(= ([^)]*)\\)/(= $1~old)/g if /^Package: (${beginnings.join("|")})/' /var/lib/dpkg/status`,
  );
