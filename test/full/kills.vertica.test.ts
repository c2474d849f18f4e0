import { describeKills } from "../simulation/suite";

describeKills("vertica");
