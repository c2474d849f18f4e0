import { describeMatrix } from "./matrix";
import { scenarios } from "./scenarios";
import { sharedEnvironment } from "./stack";
import type { DatastoreName } from "./world";

/** Defines all tests of killed runs for one datastore. */
export function describeKills(datastore: DatastoreName): void {
  describe(`${datastore}, with the real engine and simulated guests`, function () {
    this.timeout("60m");
    before(sharedEnvironment);
    describe("kill matrix", () => describeMatrix(datastore));
    describe("scenarios", () => {
      for (const [title, scenario] of Object.entries(scenarios)) it(title, () => scenario(datastore));
    });
  });
}
