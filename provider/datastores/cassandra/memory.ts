import { defaultModel, fieldsOf, lastingOf, prepared, type Model } from "../../member/memory";
import { ownCopies } from "./seeds";
import { serves, type Sight, type Sights, type Up } from "./sight";

/** The preview model of Cassandra's members. */
export const model: Model<Sight> = {
  ...defaultModel,
  healthy: (name, members, last) => ({
    ...well(members, name),
    ...(last && "installed" in last && lastingOf(last, ["surplus", "files"])),
  }),
  afterServerReplaced: (status) => ({
    ...defaultModel.afterServerReplaced(status),
    ...("installed" in status && fieldsOf(status, ["surplus", "files"])),
  }),
  isServing: serves,
  volatileFields: () => ["space"],
  settle,
  afterLoss,
};

/** A member of a ring of these that lacks nothing. */
const well = (names: string[], name: string): Up => ({
  is: "up",
  id: `known-${name}`,
  rack: "known",
  state: "normal",
  ring: Object.fromEntries(names.map((each) => [each, "UN"])),
  copies: 1,
  own: ownCopies(names.length),
  current: true,
  ...prepared,
  secured: true,
});

/**
 * Makes the serving members report each other as up, even if one was briefly down when it was observed. They report a
 * stored member that is no longer assumed as down.
 */
function settle(sights: Sights, seen: Record<string, Sight | undefined>): Record<string, Sight> {
  const names = sights.map(([name]) => name);
  const serving = sights.flatMap(([name, sight]) => (serves(sight) ? [name] : []));
  const gone = Object.keys(seen).filter((name) => !names.includes(name));
  return Object.fromEntries(
    sights.map(([name, sight]) => [
      name,
      sight.is === "up" && serves(sight)
        ? { ...sight, ring: { ...lettersOf(gone, "DN", sight.ring), ...Object.fromEntries(serving.map(isUp)) } }
        : sight,
    ]),
  );
}

const isUp = (name: string): [string, string] => [name, "UN"];

/** A ring in which those of these members that have a place are seen by these letters. */
const lettersOf = (names: string[], letters: string, ring: Up["ring"]): Up["ring"] =>
  Object.fromEntries(Object.entries(ring).map(([name, was]) => [name, names.includes(name) ? letters : was]));

/** Marks the lost members as down in the others' rings. They keep their tokens. */
function afterLoss(others: Record<string, Sight>, lost: Record<string, Sight>): Record<string, Sight> {
  return Object.fromEntries(
    Object.entries(others).map(([name, sight]) => [
      name,
      sight.is === "up" ? { ...sight, ring: lettersOf(Object.keys(lost), "DN", sight.ring) } : sight,
    ]),
  );
}
