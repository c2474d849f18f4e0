import { chapter } from "../harness/galera/lifecycle";

chapter("other settings, cut");
