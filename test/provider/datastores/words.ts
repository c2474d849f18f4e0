import { readFileSync } from "node:fs";

/**
 * Returns every string in a binary that could be a setting name. A server can also accept settings that it never lists,
 * so each candidate has to be queried by name.
 */
export const wordsIn = (program: string): string[] => [
  ...new Set(readFileSync(program, "latin1").match(/(?<=\0)[a-z][a-z0-9_-]{2,60}(?=\0)/g)),
];
