/** The resource requirements of a job. */
export interface Schedulable {
  /** The number of cores that the job keeps busy on average. */
  load: number;
  /** Jobs that name the same resource never run at the same time. */
  exclusive?: string;
}

/**
 * Runs jobs in their order, as many at a time as fit into `capacity` cores. A job that does not fit waits, and so do
 * the jobs after it. Only a job that waits for its exclusive resource is overtaken.
 */
export async function schedule<Job extends Schedulable>(
  jobs: Job[],
  capacity: number,
  run: (job: Job) => Promise<void>,
): Promise<void> {
  const waiting = new Set(jobs);
  const running = new Map<Job, Promise<unknown>>();
  while (waiting.size + running.size > 0) {
    const active = [...running.keys()];
    const load = active.reduce((sum, job) => sum + job.load, 0);
    const next = [...waiting].find(({ exclusive }) => !exclusive || active.every((job) => job.exclusive !== exclusive));
    if (next && (active.length === 0 || load + next.load <= capacity)) {
      waiting.delete(next);
      running.set(
        next,
        run(next).finally(() => running.delete(next)),
      );
    } else await Promise.race(running.values());
  }
}
