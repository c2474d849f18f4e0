const { writeFileSync } = require("fs");
const { relative } = require("path");
const { reporters } = require("mocha");

// A Mocha process that a test starts must not write to the same file.
const reportFile = process.env.TEST_REPORT;
delete process.env.TEST_REPORT;

/**
 * The spec reporter, with a final machine-readable summary line. After one interrupt, it lets the current test finish
 * and the cleanup hooks run.
 */
module.exports = class extends reporters.Spec {
  skipped = [];
  secondsByFile = {};

  constructor(runner, options) {
    super(runner, options);
    runner.on("pending", (test) => this.skipped.push(test.fullTitle()));
    // Tests may replace `Date`, but not the uptime.
    let last = process.uptime();
    runner.on("suite end", (suite) => {
      if (!suite.parent?.root) return;
      const file = relative(process.cwd(), suite.file);
      this.secondsByFile[file] = (this.secondsByFile[file] ?? 0) + process.uptime() - last;
      last = process.uptime();
    });
    let interrupted = false;
    // The listener is never removed. Without one, execa's exit hook would end this process at the first signal.
    const interrupt = () => {
      if (interrupted) process.exit(130);
      interrupted = true;
      console.log(
        "    interrupted: the test that runs ends first, then what was made is taken away; the same again ends all at once",
      );
      runner.abort();
      process.on("exit", () => {
        process.exitCode = 130;
      });
    };
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, interrupt);
  }

  epilogue() {
    super.epilogue();
    const { passes, failures, pending } = this.stats;
    console.log(`${passes} passed, ${failures} failed, ${pending} skipped`);
    if (!reportFile) return;
    const { skipped, secondsByFile } = this;
    const report = { passed: passes, failures: this.failures.map(reasonOf), skipped, secondsByFile };
    writeFileSync(reportFile, JSON.stringify(report));
  }
};

/** Returns a failed test's title and its shortened error. */
function reasonOf(test) {
  const reason = test.err?.stack || test.err?.message || String(test.err);
  return { title: test.fullTitle(), reason: reason.slice(0, 1000) };
}
