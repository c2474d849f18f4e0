import { chapter } from "../lives/redis/life";

chapter("what it is and bears");
