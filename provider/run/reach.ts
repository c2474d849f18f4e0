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

/** Seconds a server may take to let a refresh in, which waits for no boot. */
export const loginSeconds = 20;

export interface Reach {
  /** Members that are not wanted any more and not yet proven gone. */
  leaving: Member[];
  /** The host key that each server showed before, by server id, and the bastion's by `host:port`. */
  pins: Record<string, string>;
  /** Private keys of runs before, which are tried where the present one is not let in. */
  former?: string[];
  /** How long a server may take to let us in, when not as long as it may take to boot. */
  seconds?: number;
  /** Told what happens on the guests. */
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
 * A cluster whose guests can be reached: dialled at the first call for each, and to be closed at the end. A refresh and
 * the command line pass the stored state; a run passes its inputs, and calls `acceptRebuilt` itself.
 */
export function reach(of: Inputs | Outputs, { leaving, pins, former = [], seconds, log }: Reach) {
  const run = randomUUID();
  const guests = new Guests([...of.members, ...leaving], pins, {
    run,
    // Who is to be forgotten is asked all the same, and not waited for.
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
