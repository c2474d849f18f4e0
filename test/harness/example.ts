import { rmSync } from "node:fs";
import { join } from "node:path";
import { stack, type Stack } from "../../demo/stack";
import { down, folder as devcloud, reserve, up } from "../../devcloud";
import { engine } from "../../tools/engine";
import { rootOnly } from "../devcloud/cloud";

const quiet = () => undefined;

/**
 * Starts a new devcloud before the current suite, and passes `prepare` a stack of one of the examples. Removes both
 * after the suite. `start` starts the devcloud.
 */
export function useExample(
  name: string,
  stackName: string,
  prepare: (example: Stack) => Promise<void>,
  start = up,
): void {
  const folder = `${devcloud}.${name}`;
  let release: (() => void) | undefined;

  before(async function () {
    rootOnly(this);
    const tools = await engine(quiet);
    release = await reserve(quiet);
    await down(quiet);
    await start(quiet);
    await prepare(await stack(tools, join(__dirname, "../../examples", name), folder, stackName));
  });

  after(async () => {
    if (!release) return;
    await down(quiet);
    rmSync(folder, { recursive: true, force: true });
    release();
  });
}
