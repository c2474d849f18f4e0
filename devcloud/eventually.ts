import { setTimeout } from "node:timers/promises";

/** Retries `check` until it returns a value. The timeout error names the awaited condition and the last failure. */
export async function eventually<T>(
  description: string,
  seconds: number,
  check: () => Promise<T | undefined>,
): Promise<T> {
  const deadline = Date.now() + seconds * 1000;
  for (let lastError = ""; ; await setTimeout(200)) {
    try {
      const value = await check();
      if (value !== undefined) return value;
    } catch (error) {
      lastError = `: ${(error as Error).message}`;
    }
    if (Date.now() > deadline) throw new Error(`waited ${seconds} s for ${description}${lastError}`);
  }
}
