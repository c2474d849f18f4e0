import { describeKills } from "../simulation/suite";

describeKills("mongodb");
