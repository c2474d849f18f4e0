import { deepEqual } from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Refused } from "../../provider/errors";
import { describeSteps as lines, type Step } from "../../provider/planning/step";
import type { RunState, DesiredClusterState } from "../../provider/planning/spec";
import { under } from "./cluster";
import { golden } from "./goldens";

type Seen<Status> = Record<string, Status>;
type Question = Record<string, string[]>;

/** The parts of a datastore that the golden tests use. */
interface Planner<Status> {
  plan(spec: DesiredClusterState, observed: Seen<Status>): Step[];
  actions: { handlers: object };
}

/** Returns the lines of a plan, or the refusal. */
export function answerOf<Status>(
  { plan }: Pick<Planner<Status>, "plan">,
  spec: DesiredClusterState,
  observed: Seen<Status>,
): string[] {
  try {
    return lines(plan(spec, observed));
  } catch (error) {
    if (error instanceof Refused) return [error.message];
    throw error;
  }
}

/**
 * Defines one test per `.plan` file in a folder, named after the file. The `key: words` lines above `---` are the
 * input, and the plan or refusal is below it. `read` returns the desired members and the observed state. One more test
 * checks that every step of the datastore occurs in some plan.
 */
export function goldens<Status extends object>(
  folder: string,
  datastore: Planner<Status>,
  read: (question: Question) => { members: string[]; seen: Seen<Status> },
): void {
  const files = readdirSync(folder)
    .filter((file) => file.endsWith(".plan"))
    .sort();
  const partsOf = (file: string) => readFileSync(join(folder, file), "utf8").split("---\n");

  for (const file of files) {
    it(file.replace(/\.plan$/, "").replaceAll("-", " "), () => {
      const [text = ""] = partsOf(file);
      const question = questionIn(text);
      const { members, seen: observed } = read(question);
      const spec = wantedBy(question, members);
      const answer = answerOf(datastore, spec, under(spec.version, observed));
      golden(join(folder, file), `${text}---\n${answer.map((line) => `${line}\n`).join("")}`);
    });
  }

  it("every step occurs in a golden", () => {
    const answers = files.flatMap((file) => partsOf(file)[1]!.split("\n"));
    const shown = new Set(answers.map((line) => line.split(" ")[0]));
    deepEqual(
      Object.keys(datastore.actions.handlers).filter((step) => !shown.has(step)),
      [],
    );
  });
}

const questionIn = (text: string): Question =>
  Object.fromEntries(
    text
      .trim()
      .split("\n")
      .map((line) => {
        const [key = "", ...words] = line.split(/\s+/);
        return [key.replace(/:$/, ""), words];
      }),
  );

/** Builds the desired state from the keys that all datastores share. */
const wantedBy = (question: Question, members: string[]): DesiredClusterState => {
  const { forget, replace, resize, rebuild, authorities, recovery, state, maxUnavailable, vendor, version } = question;
  return {
    members,
    forget,
    ...(question.lost && { lost: { names: question.lost, abandoned: question.abandoned ?? [] } }),
    replace,
    pending: { resize: pairs(resize), rebuild: pairs(rebuild) },
    authorities,
    vendor: vendor?.[0],
    version: version?.[0],
    ...(recovery && { recovery: { from: recovery[0]!, evidence: recovery[1]! } }),
    ...(state && { state: state[0] as RunState }),
    maxUnavailable: Number(maxUnavailable?.[0] ?? 1),
  };
};

/** Parses `name=value` words into an object. */
const pairs = (words: string[] = []): Record<string, string> =>
  Object.fromEntries(words.map((word) => word.split("=") as [string, string]));
