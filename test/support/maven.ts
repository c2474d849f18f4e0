import { makersOnly } from "./programs";

/** For tests that need Cassandra's packages. */
export const mavenOnly = (context: Mocha.Context): void => makersOnly(context, "Cassandra's packages", ["mvn", "gpg"]);
