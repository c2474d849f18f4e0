// Checks the types and runs ESLint. Both share one TypeScript program, because working out the types takes most of the
// time of either. The findings are those of `npx tsc --noEmit` and `npx eslint .`.
import { ESLint } from "eslint";
import ts from "typescript";
import { parser } from "typescript-eslint";

const cache = "node_modules/.cache";

const incremental = { noEmit: true, incremental: true, tsBuildInfoFile: `${cache}/check.tsbuildinfo` };
const config = ts.getParsedCommandLineOfConfigFile("tsconfig.json", incremental, ts.sys);
const builder = ts.createIncrementalProgram({ rootNames: config.fileNames, options: config.options });
const typeErrors = [
  ...ts.getConfigFileParsingDiagnostics(config),
  ...builder.getOptionsDiagnostics(),
  ...builder.getGlobalDiagnostics(),
  ...builder.getSyntacticDiagnostics(),
  ...builder.getSemanticDiagnostics(),
];
// With `noEmit`, this writes only the cache.
builder.emit();
process.stdout.write(ts.formatDiagnostics(typeErrors, ts.createCompilerHost({})));

// The program cannot be among the `parserOptions` of the configuration, which ESLint serializes for its cache.
const sharingParser = {
  meta: parser.meta,
  parseForESLint: (code, options) =>
    parser.parseForESLint(code, { ...options, projectService: false, programs: [builder.getProgram()] }),
};
const eslint = new ESLint({
  cache: true,
  cacheLocation: `${cache}/eslint/`,
  overrideConfig: { files: ["**/*.ts"], languageOptions: { parser: sharingParser } },
});
const results = await eslint.lintFiles(".");
process.stdout.write(await (await eslint.loadFormatter()).format(results));

if (typeErrors.length > 0 || results.some(({ errorCount }) => errorCount > 0)) process.exitCode = 1;
