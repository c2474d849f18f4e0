import { chapter } from "../harness/redis/lifecycle";

chapter("other sizes, cut");
