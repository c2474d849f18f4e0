import { doesNotReject, rejects } from "node:assert/strict";
import type { NovaClient } from "../../../provider/cloud/nova";
import { refuseIfPreviousServersExist } from "../../../provider/cloud/previousServers";
import { CloudFailed } from "../../../provider/cloud/openstack";

const member = (name: string, made: string) => ({
  name,
  address: `address-${name}-${made}`,
  server: `server-${name}-${made}`,
  volume: `volume-${name}-${made}`,
});
const [known, members] = ["before", "now"].map((made) =>
  ["orders-1", "orders-2", "orders-3"].map((name) => member(name, made)),
) as [ReturnType<typeof member>[], ReturnType<typeof member>[]];
/** Returns a fake cloud in which only these servers exist. */
const nova =
  (...there: string[]) =>
  () =>
    Promise.resolve({
      server: (id: string) =>
        there.includes(id)
          ? Promise.resolve({ status: "ACTIVE" })
          : Promise.reject(new CloudFailed("GET compute", 404, "not found")),
    } as unknown as NovaClient);

describe("a cluster whose servers and volumes are all new", () => {
  it("is refused while a previous server still exists", () =>
    rejects(
      refuseIfPreviousServersExist({ members, known }, nova("server-orders-2-before")),
      /the server server-orders-2-before of orders-2 still exists \(ACTIVE\).*restore the resource's previous name/,
    ));

  it("is refused if the previous servers cannot be looked up", async () => {
    await rejects(
      refuseIfPreviousServersExist({ members, known }, () => Promise.resolve(undefined)),
      /cannot look up the server server-orders-1-before of orders-1: provide OpenStack credentials.*OS_CLOUD/,
    );
    const broken = { server: () => Promise.reject(new Error("a gateway timed out")) } as unknown as NovaClient;
    await rejects(
      refuseIfPreviousServersExist({ members, known }, () => Promise.resolve(broken)),
      /cannot look up the server server-orders-1-before of orders-1: a gateway timed out/,
    );
  });

  it("is allowed once the previous servers are gone", () =>
    doesNotReject(refuseIfPreviousServersExist({ members, known }, nova())));
  it("is refused if members have no volumes, because two empty volume IDs are not a match", () => {
    const without = (some: typeof known) => some.map((each) => ({ ...each, volume: "" }));
    return rejects(
      refuseIfPreviousServersExist(
        { members: without(members), known: without(known) },
        nova("server-orders-2-before"),
      ),
      /the server server-orders-2-before of orders-2 still exists/,
    );
  });
  it("is allowed if there was no previous cluster", () =>
    doesNotReject(refuseIfPreviousServersExist({ members }, nova())));

  for (const kept of ["server", "volume", "address"] as const)
    it(`counts as the same cluster if a member keeps its ${kept}`, () =>
      doesNotReject(
        refuseIfPreviousServersExist(
          { members: [{ ...members[0]!, [kept]: known[0]![kept] }, ...members.slice(1)], known },
          nova(known[0]!.server),
        ),
      ));
});
