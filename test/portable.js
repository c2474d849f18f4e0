// Loaded into unit tests, which must work on any Linux or macOS machine. It fails a test that starts any program other
// than Node.js, also if the test catches the error.
const childProcess = require("child_process");

const programs = new Set();

for (const method of ["spawn", "spawnSync", "exec", "execSync", "execFile", "execFileSync"]) {
  const original = childProcess[method];
  childProcess[method] = (program, ...rest) => {
    if (program === "node" || program === process.execPath) return original(program, ...rest);
    programs.add(program);
    throw new Error(`a unit test cannot start ${program}`);
  };
}

module.exports.mochaHooks = {
  afterEach() {
    if (programs.size === 0) return;
    const list = [...programs].join(", ");
    throw new Error(`a unit test cannot start ${list}: assign its file to another tier in tools/tests/tiers.ts`);
  },
};
