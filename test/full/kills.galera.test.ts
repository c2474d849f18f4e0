import { describeKills } from "../simulation/suite";

describeKills("galera");
