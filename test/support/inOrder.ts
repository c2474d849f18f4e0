/**
 * Skips the remaining tests of a sequence after one fails. Mocha's `bail` would silently omit every later suite that
 * also sets it.
 */
export function inOrder(suite: Mocha.Suite): void {
  let failed = false;
  suite.beforeEach(function () {
    if (failed) this.skip();
  });
  suite.afterEach(function () {
    failed ||= this.currentTest?.state === "failed";
  });
}
