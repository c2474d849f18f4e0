#!/usr/bin/env node
import { runCli } from "./program";

const { stdin: input, stdout: out, stderr: error } = process;
// A closed pipe is not an error: a reader such as `head` closes it once it has enough lines.
out.on("error", (failure: NodeJS.ErrnoException) => process.exit(failure.code === "EPIPE" ? 0 : 2));
void runCli(process.argv.slice(2), { input, out, error, colours: out.isTTY && !process.env.NO_COLOR }).then((code) => {
  process.exitCode = code;
});
