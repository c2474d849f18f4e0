import { GaleraFixture } from "../harness/galera/fixture";
import { galeraEndToEnd } from "./galera";

describe("a MariaDB Galera cluster, end to end", function () {
  galeraEndToEnd(new GaleraFixture(this));
});
