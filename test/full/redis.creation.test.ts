import { chapter } from "../harness/redis/lifecycle";

chapter("its creation, cut");
