import { deepEqual, ok } from "node:assert/strict";
import fc from "fast-check";
import { galera } from "../../../../provider/datastores/galera";
import { plan } from "../../../../provider/datastores/galera/plan";
import type { Sight } from "../../../../provider/datastores/galera/sight";
import { proofs } from "../../../support/proofs";
import { after, all, during, named, type Seen } from "./model";

const isGone = (sight: Sight) => sight.is === "down" && (sight.data.is === "none" || sight.left);

/**
 * Clusters of up to five that are to be made, or that run, and whose size or settings are to be others. Who comes may
 * bring what it took along when it left another cluster.
 */
const changes = fc
  .record({
    from: fc.integer({ min: 0, max: 5 }),
    to: fc.integer({ min: 1, max: 5 }),
    how: fc.constantFrom("synced", "synced,unconfigured", "synced,unconfigured,old"),
    comes: fc.constantFrom("blank", "blank", "whole@B:9,left,unconfigured"),
  })
  .map(({ from, to, how, comes }) => {
    const running = all(named(from), how);
    return {
      members: named(to),
      was: from === 0 ? undefined : named(from),
      seen: { ...all(named(to), from === 0 ? "blank" : comes), ...running } as Seen,
    };
  });

proofs<Sight>("galera", {
  plan,
  changes,
  after: (seen, step, _, on) => after(seen, step, on),
  during,
  isWell: (members, seen) => {
    deepEqual(Object.fromEntries(members.map((name) => [name, seen[name]])), all(members, "synced"));
    for (const [name, sight] of Object.entries(seen)) ok(members.includes(name) || isGone(sight), name);
  },
  asked: (seen) =>
    Object.fromEntries(
      Object.entries(seen).map(([name, sight]) => [name, galera.options.withPendingChange(sight, { members: true })]),
    ),
  mayServe: (seen) => Object.values(seen).some(({ is }) => is !== "down"),
  begins: ["bootstrap", "recover"],
  alone: ["bootstrap", "recover", "join", "restart", "leave"],
  isSpare: (sight) => "left" in sight && sight.left,
});
