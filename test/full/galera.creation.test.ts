import { chapter } from "../harness/galera/lifecycle";

chapter("its creation, cut");
