import { chapter } from "../lives/redis/life";

chapter("its creation, cut");
