/** A callback that shows one progress line to the user. */
export type Progress = (line: string) => void;

const reportIntervalSeconds = 10;

/** Runs `action` and reports its start, the elapsed time at regular intervals, and its total duration. */
export async function runWithProgress<T>(title: string, progress: Progress, action: () => Promise<T>): Promise<T> {
  const start = Date.now();
  const seconds = () => `${Math.round((Date.now() - start) / 1000)} s`;
  progress(`${title} …`);
  const ticker = setInterval(() => progress(`${title} … ${seconds()}`), reportIntervalSeconds * 1000);
  try {
    const result = await action();
    progress(`${title}: done in ${seconds()}`);
    return result;
  } finally {
    clearInterval(ticker);
  }
}
