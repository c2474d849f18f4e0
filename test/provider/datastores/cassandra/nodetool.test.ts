import { deepEqual, equal } from "node:assert/strict";
import { readClusterInfo, replicationFactorsOf, readRing } from "../../../../provider/datastores/cassandra/nodetool";

const status = `Datacenter: dc1
===============
Status=Up/Down
|/ State=Normal/Leaving/Joining/Moving
--  Address       Load        Tokens  Owns (effective)  Host ID                               Rack
UN  198.18.2.205  100.4 KiB   16      51.2%             1d63c46a-6cf8-4f05-8824-8bdcf25f1031  az2 
DN  198.18.2.164  135.59 KiB  16      48.8%             a2792996-1ffe-423e-a8ca-25d2b3593f4a  az1 
UJ  198.18.2.73   ?           16      ?                 2e130ec3-e8ae-4505-a6c6-ef8bc6fc6104  az3 

`;
const cluster = `Cluster Information:
	Name: shop
	Schema versions:
		d03783d7-b468-3c1a-82f1-8e30b2edde8b: [198.18.2.205]
		UNREACHABLE: [198.18.2.164]

Keyspaces:
	system_traces -> Replication class: NetworkTopologyStrategy {dc1=3}
	system_distributed -> Replication class: SimpleStrategy {replication_factor=3}
	system_auth -> Replication class: NetworkTopologyStrategy {dc1=2}
	system -> Replication class: LocalStrategy {}
	shop -> Replication class: NetworkTopologyStrategy {dc1=3, dc2=5}
	notes -> Replication class: SimpleStrategy {replication_factor=1}
`;
const reply = (output: string) => `ok ${Buffer.from(output).toString("base64")}\n`;
const guestThat = (...outputs: string[]) => ({ probe: async () => reply(outputs.shift() ?? "") }) as never;
const ring = {
  "198.18.2.205": { letters: "UN", id: "1d63c46a-6cf8-4f05-8824-8bdcf25f1031", rack: "az2" },
  "198.18.2.164": { letters: "DN", id: "a2792996-1ffe-423e-a8ca-25d2b3593f4a", rack: "az1" },
  "198.18.2.73": { letters: "UJ", id: "2e130ec3-e8ae-4505-a6c6-ef8bc6fc6104", rack: "az3" },
};

describe("the nodetool output of Cassandra 5.0.9", () => {
  it("gives the ring's members, the number of schema versions, and the replication factors", async () => {
    const { told } = await readClusterInfo(guestThat(status, cluster));
    deepEqual(told!.ring, ring);
    equal(told!.schemas, 1);
    const keyspaces = { notes: { copies: 1, ignoresRacks: true }, shop: { copies: 5 } };
    deepEqual(replicationFactorsOf(told!), { copies: 5, fewest: 1, own: 2, keyspaces });
    deepEqual(await readRing(guestThat(status)), ring);
  });

  it("includes the replication factor of a user keyspace whose name begins with `system`", async () => {
    const renamed = cluster.replace("notes ->", "system_notes ->").replace("shop ->", "systems ->");
    const { told } = await readClusterInfo(guestThat(status, renamed));
    deepEqual(Object.keys(replicationFactorsOf(told!).keyspaces!), ["system_notes", "systems"]);
  });

  it("is parsed correctly if a rack name contains a space", async () => {
    const rack = (await readRing(guestThat(status.replace("az2", "Hall B"))))?.["198.18.2.205"]?.rack;
    equal(rack, "Hall B");
  });

  it("is fetched once for concurrent callers, and again for a later caller", async () => {
    const guest = guestThat(status);
    deepEqual(await Promise.all([readRing(guest), readRing(guest)]), [ring, ring]);
    equal(await readRing(guest), undefined);
  });

  it("gives the reason if nodetool fails", async () => {
    const refused = "nodetool: Failed to connect to '127.0.0.1:7199' - ConnectException: 'Connection refused'.";
    deepEqual(await readClusterInfo({ probe: async () => `--- failed: ${refused}\n` } as never), { why: refused });
    equal(await readRing(guestThat("")), undefined);
  });
});
