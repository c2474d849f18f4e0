import { chapter } from "../lives/galera/life";

chapter("other settings, cut");
