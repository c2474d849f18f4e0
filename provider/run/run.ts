import { createLazyNovaClient, type NovaAccess } from "../cloud/access";
import { storedFlavorsAndImages, ServerUpdater } from "../cloud/serverUpdater";
import { datastoreByName } from "../datastores";
import type { AnyDatastore } from "../datastores/datastore";
import { addOnHistoryAfter } from "../document/addOns";
import type { BackupHistory } from "../document/backup";
import { backupHistoryAfter } from "../document/backupHistory";
import type { RawProperties } from "../document/changes";
import { inputsSchema, parseOrThrow, type Inputs, type Outputs } from "../document/inputs";
import { stateAfterInterruptedRuns, interruptedRuns, membersPossiblyInCluster } from "../document/journal";
import type { GuestConnections } from "../guest/guests";
import type { RunContext } from "../member/runContext";
import { membersBeingRemoved, type Member } from "../planning/spec";
import { previousPrivateKeys } from "../security/sshKeys";
import { connectToCluster } from "./connect";

/** The inputs and dependencies of one `pulumi up` on a cluster. */
export interface ClusterUpdateRun {
  /** The unparsed inputs from Pulumi. The outputs are built from them. */
  raw: RawProperties;
  news: Inputs;
  olds?: Outputs;
  history: BackupHistory;
  datastore: AnyDatastore;
  /** The members that are being removed: they are no longer desired, but may still exist. */
  leaving: Member[];
  /** Previous SSH private keys that members may still accept. */
  former: string[];
  guests: GuestConnections;
  cluster: RunContext<unknown> & { run: string };
  cloud: NovaAccess;
  machines: ServerUpdater;
}

export function createClusterUpdateRun(raw: RawProperties, stored?: Outputs): ClusterUpdateRun {
  const news = parseOrThrow(inputsSchema, raw, "cluster");
  const runs = interruptedRuns(stored, news);
  const olds = stored && stateAfterInterruptedRuns(stored, runs, news.members);
  // A creation that was killed has stored nothing, so only the journal knows its members and its key.
  const leaving = membersBeingRemoved(news, olds?.known ?? membersPossiblyInCluster([], runs, news.members));
  const keysOfRuns = { access: news.access, formerKeys: runs.map(({ privateKey }) => privateKey) };
  const former = previousPrivateKeys(news.access.privateKey, olds ?? keysOfRuns);
  const cloud = createLazyNovaClient(news);
  const history = { ...backupHistoryAfter(olds, [...runs, news]), ...addOnHistoryAfter(olds, [...runs, news]) };
  const { guests, cluster } = connectToCluster(
    { ...news, ...history },
    { leaving, pins: olds?.pins ?? {}, former, log: console.log },
  );
  const machines = new ServerUpdater(news.members, news.servers, storedFlavorsAndImages(news.members, olds), cloud);
  return {
    raw,
    news,
    olds,
    history,
    datastore: datastoreByName(news.datastore),
    leaving,
    former,
    guests,
    cluster: { ...cluster, isNew: olds === undefined },
    cloud,
    machines,
  };
}
