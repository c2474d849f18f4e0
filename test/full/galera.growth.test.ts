import { chapter } from "../harness/galera/lifecycle";

chapter("other sizes, cut");
