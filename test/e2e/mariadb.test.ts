import { GaleraTrial } from "../lives/galera/trial";
import { galeraEndToEnd } from "./galera";

describe("a MariaDB Galera cluster, end to end", function () {
  galeraEndToEnd(new GaleraTrial(this));
});
