import { deepEqual, ok } from "node:assert/strict";
import fc from "fast-check";
import { galera } from "../../../../provider/datastores/galera";
import { plan } from "../../../../provider/datastores/galera/plan";
import type { Status } from "../../../../provider/datastores/galera/status";
import { proofs } from "../../../support/invariants";
import { after, all, during, named, type Seen } from "./model";

const isGone = (status: Status) => status.is === "down" && (status.data.is === "none" || status.left);

/**
 * New or running clusters of up to five members whose size or settings change. A joining member may still have data
 * from a cluster that it left.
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

proofs<Status>("galera", {
  plan,
  changes,
  after: (observed, step, _, on) => after(observed, step, on),
  during,
  isWell: (members, observed) => {
    deepEqual(Object.fromEntries(members.map((name) => [name, observed[name]])), all(members, "synced"));
    for (const [name, status] of Object.entries(observed)) ok(members.includes(name) || isGone(status), name);
  },
  asked: (observed) =>
    Object.fromEntries(
      Object.entries(observed).map(([name, status]) => [
        name,
        galera.options.withPendingChange(status, { members: true }),
      ]),
    ),
  mayServe: (observed) => Object.values(observed).some(({ is }) => is !== "down"),
  begins: ["bootstrap", "recover"],
  alone: ["bootstrap", "recover", "join", "restart", "leave"],
  isSpare: (status) => "left" in status && status.left,
});
