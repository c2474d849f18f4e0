import { cloudWhenAsked } from "../cloud/access";
import { givenBefore, Machines } from "../cloud/machines";
import type { Cloud } from "../cloud/nova";
import { byName } from "../datastores";
import type { AnyDatastore } from "../datastores/datastore";
import type { Raw } from "../document/changes";
import { inputs, parse, type Inputs, type Outputs } from "../document/inputs";
import { afterInterruption, interruptedRuns, possibleMembers } from "../document/journal";
import type { Guests } from "../guest/guests";
import type { RunContext } from "../member/runContext";
import { leavers, type Member } from "../planning/spec";
import { formerKeys } from "../security/keys";
import { reach } from "./reach";

/** The inputs and dependencies of one `pulumi up` on a cluster. */
export interface Run {
  /** The unparsed inputs from Pulumi. The outputs are built from them. */
  raw: Raw;
  news: Inputs;
  olds?: Outputs;
  datastore: AnyDatastore;
  /** Members that are no longer desired, but not yet confirmed to be gone. */
  leaving: Member[];
  /** Previous SSH private keys that members may still accept. */
  former: string[];
  guests: Guests;
  cluster: RunContext<unknown> & { run: string };
  cloud: () => Promise<Cloud | undefined>;
  machines: Machines;
}

export function runOf(raw: Raw, stored?: Outputs): Run {
  const news = parse(inputs, raw, "cluster");
  const runs = interruptedRuns(stored, news);
  const olds = stored && afterInterruption(stored, runs, news.members);
  // A creation that was killed has stored nothing, so only the journal knows its members and its key.
  const leaving = leavers(news, olds?.known ?? possibleMembers([], runs, news.members));
  const keysOfRuns = { access: news.access, formerKeys: runs.map(({ privateKey }) => privateKey) };
  const former = formerKeys(news.access.privateKey, olds ?? keysOfRuns);
  const cloud = cloudWhenAsked(news);
  const { guests, cluster } = reach(news, { leaving, pins: olds?.pins ?? {}, former, log: console.log });
  const machines = new Machines(news.members, news.servers, givenBefore(news.members, olds), cloud);
  return {
    raw,
    news,
    olds,
    datastore: byName(news.datastore),
    leaving,
    former,
    guests,
    cluster,
    cloud,
    machines,
  };
}
