// Lets Node.js require this repository's TypeScript files: `node --require ./tools/transpile.js FILE`. Compiled files are
// cached by content, so most processes never load the compiler. ts-node has no such cache, and loaders based on esbuild
// make exports read-only, which tests need to replace. `npm run check` checks the types.
const { createHash } = require("crypto");
const { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } = require("fs");
const { join } = require("path");
const { version } = require("typescript/package.json");
const tsconfig = require("../tsconfig.json");

const cache = join(__dirname, "../node_modules/.cache/transpiled");
const compilerOptions = { ...tsconfig.compilerOptions, inlineSourceMap: true };
const loaded = new Map();

function transpile(fileName, source) {
  const ts = require("typescript");
  const { outputText, diagnostics } = ts.transpileModule(source, {
    fileName,
    compilerOptions,
    reportDiagnostics: true,
  });
  if (diagnostics.length > 0) throw new SyntaxError(ts.formatDiagnostics(diagnostics, ts.createCompilerHost({})));
  return outputText;
}

/** Writes a cache entry atomically, because other processes may read it. A read-only checkout works without a cache. */
function store(entry, code) {
  try {
    mkdirSync(cache, { recursive: true });
    writeFileSync(`${entry}.${process.pid}`, code);
    renameSync(`${entry}.${process.pid}`, entry);
  } catch (error) {
    if (!["EACCES", "EROFS"].includes(error.code)) throw error;
  }
}

function compile(file) {
  const source = readFileSync(file, "utf8");
  const key = JSON.stringify([version, compilerOptions, file, source]);
  const entry = join(cache, createHash("sha256").update(key).digest("hex"));
  if (existsSync(entry)) return readFileSync(entry, "utf8");
  const code = transpile(file, source);
  store(entry, code);
  return code;
}

require.extensions[".ts"] = (module, file) => {
  loaded.set(file, compile(file));
  module._compile(loaded.get(file), file);
};

require("source-map-support").install({ handleUncaughtExceptions: false, retrieveFile: (file) => loaded.get(file) });

// Pulumi's SDK reads `new Error().stack` for each of its promises, and mapping those traces would slow component tests.
const mapTrace = Error.prepareStackTrace;
Error.prepareStackTrace = (error, frames) =>
  error.message === "" ? [error, ...frames].join("\n    at ") : mapTrace(error, frames);
