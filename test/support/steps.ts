import type { Step } from "../../provider/planning/step";

/** Parses plan lines such as `join db-1 db-2`. */
export const parseSteps = (...lines: string[]): Step[] =>
  lines.map((line) => {
    const [action = "", ...on] = line.split(" ");
    return { do: action, on };
  });
