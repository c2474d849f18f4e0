import { chapter } from "../harness/redis/lifecycle";

chapter("what it is and bears");
