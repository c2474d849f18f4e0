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
export function reach(of: Inputs | Outputs, { leaving, pins, former = [], seconds, log }: Reach) {
  const run = randomUUID();
  const guests = new Guests([...of.members, ...leaving], pins, {
    run,
    // Members in `forget` are still contacted, but with a short timeout.
    seconds: (name) => (of.forget?.includes(name) ? Math.min(loginSeconds, seconds ?? loginSeconds) : seconds),
    access: of.access,
    former,
    secrets: [...passwordsOf(of), of.access.privateKey, ...former, ...each(of.authority).map(({ key }) => key)],
    log: (name, line) => log(`[${of.owner.cluster}/${name}] ${line}`),
  });
  if ("known" in of) acceptRebuilt(guests, of, cloudWhenAsked(of));
  const options = optionsOf(byName(of.datastore).options.schema, of.options);
  const cluster: RunContext<unknown> & { run: string } = {
    run,
    leaving,
    spec: {
      owner: of.owner,
      members: of.members,
      options,
      forget: of.forget,
      authorities: of.authorities,
      recovery: of.recovery,
      rollout: of.rollout,
      state: of.state,
      volumeSizes: Object.fromEntries(
        [...of.members, ...leaving].map(({ name }) => [name, volumeOf(of.servers, name).size]),
      ),
    },
    passwords: passwordsOf(of),
    authority: of.authority,
    rollout: {},
    guest: guests.reach,
  };
  return { guests, cluster };
}
