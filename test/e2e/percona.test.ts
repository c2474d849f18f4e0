import { PerconaFixture } from "../harness/galera/percona";
import { galeraEndToEnd } from "./galera";

describe("a cluster of Percona's stand-in, end to end", function () {
  galeraEndToEnd(new PerconaFixture(this, "8.4"));
});
