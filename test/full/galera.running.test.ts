import { chapter } from "../lives/galera/life";

chapter("what it is and bears");
