import { chapter } from "../lives/galera/life";

chapter("its creation, cut");
