import { fork, type ChildProcess } from "node:child_process";
import { join } from "node:path";

let host: ChildProcess | undefined;

/** Sends a request to `processes/host.js`, which is started with `env` if it is not running. */
export function askHost<Answer>(request: object, env: NodeJS.ProcessEnv): Promise<Answer> {
  const child = (host ??= fork(join(__dirname, "processes/host.js"), { env, execArgv: ["--max-semi-space-size=64"] }));
  return new Promise((resolve, reject) => {
    const exited = (code: number) => reject(new Error(`the host of the program and the provider exited with ${code}`));
    child.once("exit", exited).once("message", (answer) => {
      child.off("exit", exited);
      resolve(answer as Answer);
    });
    child.send(request);
  });
}

export function killHost(): void {
  host?.kill("SIGKILL");
  host = undefined;
}
