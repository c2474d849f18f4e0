import { chapter } from "../lives/galera/life";

chapter("other sizes, cut");
