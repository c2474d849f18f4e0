import type { Kind } from "../harness/interruptions";
import { life as ofGalera } from "../harness/galera/lifecycle";
import { life as ofRedis } from "../harness/redis/lifecycle";

const after = (place: number) => [0, 200, 700, 2000][place % 4]!;

/**
 * Clusters' lives with each of their steps cut, one kind of cut a life: a file each, so that each can run alone.
 */
export const everyStepCutBy = {
  galera: (kind: Kind) =>
    ofGalera(`a Galera cluster on real guests, each step cut by ${kind}`, { kind: () => kind, after }),
  redis: (kind: Kind) =>
    ofRedis(`a Redis cluster on real guests, each step cut by ${kind}`, { kind: () => kind, after }),
};
