import { equal, match, ok, rejects } from "node:assert/strict";
import { setUpSuperuserRoles } from "../../../../provider/datastores/cassandra/accounts";
import { deriveProviderRoleLogins } from "../../../../provider/datastores/cassandra/configuration";
import { fast } from "../../../support/clock";
import { member } from "../../../support/cluster";
import { noQuorum, servers } from "./servers";

describe("the provider's own account in Cassandra", () => {
  it("changes only its password after a CA rotation, and invalidates the credentials cache", async () => {
    const authority = { certificate: "new", key: "new key", trusted: [{ certificate: "old", key: "old key" }] };
    const { password } = deriveProviderRoleLogins(authority)[0]!;
    const { ring, done } = servers(
      { mode: "NORMAL", unit: "active", letters: "UN", answers: { [password]: new Error("Bad credentials") } },
      { cqlsh: { answers: {} } },
    );
    await setUpSuperuserRoles({ ...ring, authority }, member("db-2"), { do: "secure", on: ["db-2"], argument: "2" });
    ok(done().includes(`ALTER ROLE datastores WITH PASSWORD = '${password}';`));
    match(done(), /ALTER ROLE.*nodetool invalidatecredentialscache datastores/s);
  });

  it("is not reported as missing while a member cannot verify passwords", async () => {
    const { ring, done } = servers({ mode: "NORMAL", unit: "active", letters: "UN", answers: { cqlsh: noQuorum } });
    await rejects(
      fast(() => setUpSuperuserRoles(ring, member("db-2"), { do: "secure", on: ["db-2"], argument: "2" })),
      /Cassandra on db-2 cannot verify passwords, because it cannot reach a quorum of the account's replicas/,
    );
    equal(done(), "");
  });
});
