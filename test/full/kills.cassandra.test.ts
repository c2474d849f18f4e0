import { describeKills } from "../simulation/suite";

describeKills("cassandra");
