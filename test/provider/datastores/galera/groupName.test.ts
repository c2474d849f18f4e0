import { deepEqual, equal, ok } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { galeraGroupName } from "../../../../provider/datastores/galera/settings/groupName";
import { shortenWsrepClusterName } from "../../../../provider/datastores/galera/actions/shortenGroupName";
import { cluster } from "../../../support/cluster";
import { loopback, type Loopback } from "./loopback";

const name = "orders-of-the-northern-warehouses-in-2026";

describe("a single Galera member whose group name is too long", function () {
  this.timeout(90_000);
  let real: Loopback | undefined;
  after(() => real?.end());

  it("accepts joiners once the name is shortened, and keeps its data and state UUID", async () => {
    real = await loopback(["db-1", "db-2"]);
    const { spec, ...rest } = cluster(["db-1", "db-2"], {}, async (each) => real!.guest(each));
    const long = { ...rest, spec: { ...spec, owner: { ...spec.owner, cluster: name } } };
    await real.start("db-1", [`--wsrep-cluster-name=${name}`]);
    await real.sql(
      "db-1",
      "CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY); INSERT INTO shop.orders VALUES (1), (2)",
    );
    const said = async (variable: string) =>
      (
        await real!.sql(
          "db-1",
          `SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = '${variable}'`,
        )
      ).trim();
    const history = await said("wsrep_cluster_state_uuid");
    await shortenWsrepClusterName(long, ["db-1"]);
    real.begin("db-2", [`--wsrep-cluster-name=${galeraGroupName(name)}`]);
    for (const deadline = Date.now() + 40_000; (await said("wsrep_cluster_size")) !== "2"; await sleep(200))
      ok(Date.now() < deadline, "nobody joins");
    equal(await said("wsrep_cluster_state_uuid"), history);
    equal((await real.sql("db-1", "SELECT COUNT(*) FROM shop.orders")).trim(), "2");
  });

  it("is left alone if the name fits or other members are running", async () => {
    const asked: string[] = [];
    const of = (cluster_: string) => ({
      ...cluster(["db-1"], {}, async (each) => {
        asked.push(each);
        throw new Error("nobody is to be asked");
      }),
      spec: {
        ...cluster([], {}, () => Promise.reject(new Error("nobody"))).spec,
        owner: { project: "shop", stack: "test", cluster: cluster_ },
      },
    });
    await shortenWsrepClusterName(of("db"), ["db-1"]);
    await shortenWsrepClusterName(of(name), ["db-1", "db-2"]);
    deepEqual(asked, []);
  });
});
