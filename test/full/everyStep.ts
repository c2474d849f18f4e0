import type { Kind } from "../harness/interruptions";
import { life as ofGalera } from "../harness/galera/lifecycle";
import { life as ofRedis } from "../harness/redis/lifecycle";

const after = (place: number) => [0, 200, 700, 2000][place % 4]!;

/**
 * End-to-end suites in which every step is interrupted. Each kind of interruption has its own file, so it can run
 * alone.
 */
export const everyStepCutBy = {
  galera: (kind: Kind) =>
    ofGalera(`a Galera cluster on real guests, each step interrupted by ${kind}`, { kind: () => kind, after }),
  redis: (kind: Kind) =>
    ofRedis(`a Redis cluster on real guests, each step interrupted by ${kind}`, { kind: () => kind, after }),
};
