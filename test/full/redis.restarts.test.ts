import { chapter } from "../lives/redis/life";

chapter("other settings, cut");
