import { chapter } from "../harness/galera/lifecycle";

chapter("what it is and bears");
