import { chapter } from "../lives/redis/life";

chapter("lost keys and servers");
