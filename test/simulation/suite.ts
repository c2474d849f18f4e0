import { describeMatrix } from "./matrix";
import { deletionScenarios, revertScenarios } from "./scenarios";
import { sharedEnvironment } from "./stack";
import { datastores, type DatastoreName } from "./world";

/** Defines all tests of killed runs for one datastore. */
export function describeKills(datastore: DatastoreName): void {
  describe(`${datastore}, with the real engine and simulated guests`, function () {
    this.timeout("60m");
    before(sharedEnvironment);
    describe("kill matrix", () => describeMatrix(datastore));
    describe("scenarios", () => {
      // The datastores share the deletion scenarios among them.
      const share = Object.entries(deletionScenarios).filter(
        (_, index) => datastores[index % datastores.length] === datastore,
      );
      for (const [title, scenario] of [...share, ...Object.entries(revertScenarios)])
        it(title, () => scenario(datastore));
    });
  });
}
