import { describeKills } from "../simulation/suite";

describeKills("redis");
