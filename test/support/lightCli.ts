import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/**
 * Returns environment variables that make Pulumi's CLI cheaper, and creates its home in the new folder `home`.
 * `env` is the engine's usual environment.
 */
export function lightCli(home: string, env: NodeJS.ProcessEnv): Record<string, string> {
  mkdirSync(home);
  symlinkSync(join(env.PULUMI_HOME!, "plugins"), join(home, "plugins"));
  // Without a folder for it, the CLI writes no debug log, which would take a third of its time.
  writeFileSync(join(home, "logs"), "");
  return {
    PULUMI_HOME: home,
    PULUMI_DIY_BACKEND_DISABLE_CHECKPOINT_BACKUPS: "true",
    // A short command would spend a third of its time on garbage collection and idle threads.
    GOGC: "off",
    GOMAXPROCS: "1",
    GOMEMLIMIT: "1GiB",
  };
}
