import { randomUUID } from "node:crypto";
import { cloudWhenAsked } from "../cloud/access";
import type { Cloud } from "../cloud/nova";
import { keysAfterRebuild, type Change, type Recorded } from "../cloud/rebuilds";
import { each } from "../security/bundle";
import { byName } from "../datastores";
import type { RunContext } from "../member/runContext";
import { Guests } from "../guest/guests";
import { optionsOf, type Inputs, type Outputs } from "../document/inputs";
import { volumeOf } from "../document/volumes";
import { passwordsOf } from "../security/passwords";
import type { Member } from "../planning/spec";

/** The SSH login timeout for operations that do not wait for a server to boot, such as a refresh. */
export const loginSeconds = 20;

export interface Reach {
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
export function acceptRebuilt(
  guests: Guests,
  state: Recorded,
  cloud: () => Promise<Cloud | undefined>,
  change?: Change,
): void {
  guests.keysAfterRebuild = async (member) => keysAfterRebuild(member, state, await cloud(), change);
}

/**
 * Returns a cluster's run context and its guests. Each guest connects on first use, and the caller must close them. A
 * refresh and the command line pass the stored state. A run passes its inputs, and calls `acceptRebuiltHostKeys`
 * itself.
 */
export function reach(source: Inputs | Outputs, { leaving, pins, former = [], seconds, log }: Reach) {
  const run = randomUUID();
  const guests = new Guests([...source.members, ...leaving], pins, {
    run,
    // Members in `forget` are still contacted, but with a short timeout.
    seconds: (name) => (source.forget?.includes(name) ? Math.min(loginSeconds, seconds ?? loginSeconds) : seconds),
    access: source.access,
    former,
    secrets: [
      ...passwordsOf(source),
      source.access.privateKey,
      ...former,
      ...each(source.authority).map(({ key }) => key),
    ],
    log: (name, line) => log(`[${source.owner.cluster}/${name}] ${line}`),
  });
  if ("known" in source) acceptRebuilt(guests, source, cloudWhenAsked(source));
  const options = optionsOf(byName(source.datastore).options.schema, source.options);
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
    passwords: passwordsOf(source),
    authority: source.authority,
    rollout: {},
    guest: guests.reach,
  };
  return { guests, cluster };
}
