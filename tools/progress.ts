/** A callback that shows one progress line to the user. */
export type Progress = (line: string) => void;

const tellEverySeconds = 10;

/** Runs `action` and reports its start, the elapsed time at regular intervals, and its total duration. */
export async function timed<T>(what: string, progress: Progress, act: () => Promise<T>): Promise<T> {
  const start = Date.now();
  const seconds = () => `${Math.round((Date.now() - start) / 1000)} s`;
  progress(`${what} …`);
  const ticker = setInterval(() => progress(`${what} … ${seconds()}`), tellEverySeconds * 1000);
  try {
    const result = await act();
    progress(`${what}: done in ${seconds()}`);
    return result;
  } finally {
    clearInterval(ticker);
  }
}
