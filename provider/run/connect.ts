import { randomUUID } from "node:crypto";
import { lazyCloudClient } from "../cloud/access";
import type { Cloud } from "../cloud/nova";
import { hostKeysAfterRebuild, type UpdateContext, type RecordedImages } from "../cloud/rebuilds";
import { listAuthorities } from "../security/bundle";
import { datastoreByName } from "../datastores";
import type { RunContext } from "../member/runContext";
import { GuestConnections } from "../guest/guests";
import { optionsWithDefaults, type Inputs, type Outputs } from "../document/inputs";
import { volumeOf } from "../document/volumes";
import { validPasswordsOf } from "../security/passwords";
import type { Member } from "../planning/spec";

/** The SSH login timeout for operations that do not wait for a server to boot, such as a refresh. */
export const loginTimeoutSeconds = 20;

export interface ConnectionOptions {
  /** Members that are no longer desired, but not yet confirmed to be gone. */
  leaving: Member[];
  /** The pinned host keys: by server ID for members, and by `host:port` for the bastion. */
  pins: Record<string, string>;
  /** Private keys from earlier runs, which are tried if the current key is rejected. */
  former?: string[];
  /** The SSH login timeout. The default is long enough for a server to boot. */
  seconds?: number;
  /** Receives the progress lines of the guests. */
  log(line: string): void;
}

/** Makes `guests` accept the new host key of a member that was rebuilt after `state` was stored. */
export function acceptRebuiltHostKeys(
  guests: GuestConnections,
  state: RecordedImages,
  cloud: () => Promise<Cloud | undefined>,
  change?: UpdateContext,
): void {
  guests.keysAfterRebuild = async (member) => hostKeysAfterRebuild(member, state, await cloud(), change);
}

/**
 * Returns a cluster's run context and its guests. Each guest connects on first use, and the caller must close them. A
 * refresh and the command line pass the stored state. A run passes its inputs, and calls `acceptRebuiltHostKeys`
 * itself.
 */
export function connectToCluster(
  source: Inputs | Outputs,
  { leaving, pins, former = [], seconds, log }: ConnectionOptions,
) {
  const run = randomUUID();
  const guests = new GuestConnections([...source.members, ...leaving], pins, {
    run,
    // Members in `forget` are still contacted, but with a short timeout.
    seconds: (name) =>
      source.forget?.includes(name) ? Math.min(loginTimeoutSeconds, seconds ?? loginTimeoutSeconds) : seconds,
    access: source.access,
    former,
    secrets: [
      ...validPasswordsOf(source),
      source.access.privateKey,
      ...former,
      ...listAuthorities(source.authority).map(({ key }) => key),
    ],
    log: (name, line) => log(`[${source.owner.cluster}/${name}] ${line}`),
  });
  if ("known" in source) acceptRebuiltHostKeys(guests, source, lazyCloudClient(source));
  const options = optionsWithDefaults(datastoreByName(source.datastore).options.schema, source.options);
  const cluster: RunContext<unknown> & { run: string } = {
    run,
    leaving,
    spec: {
      owner: source.owner,
      members: source.members,
      options,
      forget: source.forget,
      authorities: source.authorities,
      recovery: source.recovery,
      rollout: source.rollout,
      state: source.state,
      volumeSizes: Object.fromEntries(
        [...source.members, ...leaving].map(({ name }) => [name, volumeOf(source.servers, name).size]),
      ),
    },
    passwords: validPasswordsOf(source),
    authority: source.authority,
    rollout: {},
    guest: guests.reach,
  };
  return { guests, cluster };
}
