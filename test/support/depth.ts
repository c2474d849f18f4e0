/** `npm test` and `npm run test:unit` set QUICK. `npm run test:full` and a plain `npx mocha` run everything. */
export const isQuick = process.env.QUICK === "1";

/** Defines a test that quick runs leave out. If it guards against data loss, a cheaper test must cover the same rule. */
export function slow(title: string, test: Mocha.AsyncFunc): void {
  if (!isQuick) it(title, test);
}

/** Returns the variants of a test, such as server versions. Quick runs take only the first. */
export const variants = <T>(all: readonly T[]): T[] => all.slice(0, isQuick ? 1 : undefined);

/** Scales a number of random cases, or the least number of them that must be of some kind. Quick runs take a quarter. */
export const scaled = (count: number): number => (isQuick ? Math.ceil(count / 4) : count);
