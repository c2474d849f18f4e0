import { mock } from "node:test";
import timers from "node:timers/promises";

/**
 * The current owner of the clock. A test that timed out keeps running, and must neither advance the next test's clock
 * nor leave it frozen.
 */
let owner: symbol | undefined;

afterEach(() => {
  owner = undefined;
  mock.timers.reset();
});

/** Runs `body` on a clock that goes as fast as it is waited for. */
export async function fast<T>(body: () => Promise<T>): Promise<T> {
  const own = (owner = Symbol("clock"));
  mock.timers.enable({ apis: ["setTimeout", "Date"] });
  try {
    let ended = false;
    const running = body().finally(() => {
      ended = true;
    });
    running.catch(() => undefined);
    for (;;) {
      await new Promise((resolve) => setImmediate(resolve));
      if (ended || owner !== own) break;
      mock.timers.tick(200);
    }
    return await running;
  } finally {
    if (owner === own) mock.timers.reset();
  }
}

/** Shortens the pauses between polls in the current suite. Unlike `fast`, it leaves the clock alone, so sockets work. */
export function shortPauses(): void {
  const { setTimeout: sleep } = timers;
  before(() => Object.assign(timers, { setTimeout: (milliseconds = 0) => sleep(milliseconds / 50) }));
  after(() => Object.assign(timers, { setTimeout: sleep }));
}
