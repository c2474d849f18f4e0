import { chapter } from "../lives/redis/life";

chapter("other sizes, cut");
