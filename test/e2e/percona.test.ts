import { PerconaTrial } from "../lives/galera/percona";
import { galeraEndToEnd } from "./galera";

describe("a cluster of Percona's stand-in, end to end", function () {
  galeraEndToEnd(new PerconaTrial(this, "8.4"));
});
