import type { InputsForPlanning } from "../../../provider/document/changes";
import { validateAddOnArguments } from "../../../provider/preview/addOns";
import { previewPlan } from "../../../provider/preview/previewPlan";
import { news } from "../../support/document";

const membersNamed = (names: string[]) =>
  names.map((name, index) => ({ name, address: `192.0.2.${index + 1}`, server: `s-${name}`, volume: `v-${name}` }));

/** Returns the inputs of a Galera cluster with these further arguments. */
export const galera = (more: object = {}, count = 3) =>
  ({
    ...news,
    members: membersNamed(Array.from({ length: count }, (_, index) => `db-${index + 1}`)),
    ...more,
  }) as InputsForPlanning;

export const redis = (more: object = {}) =>
  galera({
    datastore: "redis",
    options: { vendor: "redis" },
    members: membersNamed(["db-1-1", "db-2-1", "db-3-1"]),
    ...more,
  });

/** Returns the state of a healthy cluster with these inputs. */
export const stored = (inputs: InputsForPlanning) => ({
  known: inputs.members,
  seen: {},
  unreached: [],
  rootPassword: "the password",
  ...inputs,
});

/** Returns the lines that the preview of a change prints. */
export const linesOf = (olds: InputsForPlanning, desired: InputsForPlanning) =>
  previewPlan(stored(olds), desired).lines;

export const failuresOf = (document: object): string =>
  validateAddOnArguments(document as never)
    .map(({ property, reason }) => `${property}: ${reason}`)
    .join("\n");
