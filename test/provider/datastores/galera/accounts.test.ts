import { deepEqual, match, ok } from "node:assert/strict";
import { setUpMariadbAccounts } from "../../../../provider/datastores/galera/accounts/mariadb";
import type { GaleraGuest } from "../../../../provider/datastores/galera/guest";
import { mariadb } from "../../../../provider/datastores/galera/vendors/vendor";
import { fast } from "../../../support/clock";
import { status } from "./look";

describe("galera accounts, restored on one member and replicated", () => {
  /** Creates a member that accepts root, or one that has different accounts and is outside the cluster. */
  const guest = (name: string, letsIn: boolean, said: string[]): GaleraGuest => ({
    vendor: mariadb,
    name,
    log: (line) => said.push(`${name} ${line}`),
    run: async () => "",
    write: async () => true,
    probe: async (_, stdin = "") => {
      if (!letsIn) return "ERROR 1045 (28000): Access denied for user 'root'@'localhost' (using password: NO)\n";
      return stdin.includes("USER_PRIVILEGES") ? "'root'@'localhost'\n" : status();
    },
  });

  it("logs that a member that still rejects logins needs a restart", () =>
    fast(async () => {
      const said: string[] = [];
      await setUpMariadbAccounts(
        guest("db-1", true, said),
        [guest("db-2", false, said), guest("db-3", true, said)],
        ["not-a-secret"],
      );
      ok(said.length > 1);
      match(said.at(-1)!, /^db-2 still rejects logins 60 s after the accounts were restored on another member/);
      deepEqual(
        said.filter((line) => line.startsWith("db-3")),
        [],
      );
    }));
});
