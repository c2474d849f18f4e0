import { chapter } from "../harness/redis/lifecycle";

chapter("other settings, cut");
