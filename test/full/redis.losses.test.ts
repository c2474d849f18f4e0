import { chapter } from "../harness/redis/lifecycle";

chapter("lost keys and servers");
