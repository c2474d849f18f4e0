import { chapter } from "../lives/galera/life";

chapter("lost members");
