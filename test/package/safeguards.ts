import { deepEqual, doesNotMatch, match } from "node:assert/strict";
import { pretended } from "./pretence";
import { noCloud, type Program } from "./project";

/**
 * A state without a journal needs one update, which adds the journal and the guards. That update changes nothing in the
 * cloud and performs no step on the members, which are simulated as the state last observed them.
 */
export async function installSafeguards(program: Program, state: string): Promise<void> {
  if (state.includes("datastores:Journal")) return;
  const { resources } = (JSON.parse(state) as { deployment: { resources: { outputs?: { seen?: object } }[] } })
    .deployment;
  const observed = Object.assign({}, ...resources.map(({ outputs }) => outputs?.seen)) as object;
  let printed = "";
  const pulumi: Program["pulumi"] = (args, options) => {
    const run = program.pulumi(args, options);
    run.stdout!.on("data", (text: Buffer) => (printed += text.toString()));
    return run;
  };
  const env = { ...noCloud, OBSERVED: JSON.stringify(observed) };
  deepEqual(await pretended({ env, pulumi }, [], "up", "--yes", "--skip-preview"), []);
  match(printed, /Journal.*created/);
  doesNotMatch(printed, /\] (plan:|step )|replace|delete/);
}
