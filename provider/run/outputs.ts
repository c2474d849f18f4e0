import { toStored } from "../core/predict";
import type { AnyDatastore } from "../datastores/datastore";
import type { Raw } from "../document/changes";
import type { Outputs } from "../document/inputs";
import { plain } from "../document/unknowns";
import { unseen } from "../member/model";
import type { MemberStatus } from "../member/status";
import { names, type Member } from "../planning/spec";
import type { Run } from "./run";
import { warningsOf } from "./warnings";

export type Look = Pick<Outputs, "seen" | "unreached">;

/** Returns the statuses to store. A member that is unreachable now keeps its previously stored status. */
export function remembering(
  datastore: AnyDatastore,
  before: Record<string, unknown>,
  now: Record<string, MemberStatus>,
): Look {
  const unreached = Object.keys(now).filter((name) => unseen(now[name]!) !== undefined);
  return {
    seen: Object.fromEntries(
      Object.entries(toStored(datastore.model, now)).map(([name, status]) => [
        name,
        unreached.includes(name) ? (before[name] ?? status) : status,
      ]),
    ),
    unreached,
  };
}

/** Returns the outputs that Pulumi stores after a run. `known` lists the members that exist or may still exist. */
export async function outputsOf(run: Run, status: Outputs["status"], known: Member[], observation: Look): Promise<Raw> {
  const { raw, news, olds, former, guests, cloud, machines } = run;
  return plain({
    ...raw,
    unfinished: undefined,
    stateVersion: 1,
    status,
    known,
    seen: Object.fromEntries(names({ members: known }).map((name) => [name, observation.seen[name]])),
    unreached: observation.unreached,
    ...machines.given,
    warnings: await warningsOf(news, cloud, olds?.warnings),
    pins: await guests.shown(known),
    ...(status === "failed" && former.length > 0 && { formerKeys: former }),
  });
}
