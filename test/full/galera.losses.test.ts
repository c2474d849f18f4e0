import { chapter } from "../harness/galera/lifecycle";

chapter("lost members");
