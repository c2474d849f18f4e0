import { Refused, reason } from "../errors";
import type { Guests } from "../guest/guests";
import { admit, dismiss } from "../guest/keys";
import type { Held } from "../guest/lease";
import { publicHalf } from "../guest/ssh";
import type { Inputs } from "../document/inputs";
import { admission, dismissal, isSameKey } from "../security/keys";
import type { Machines } from "../cloud/machines";
import type { Member } from "../planning/spec";

/** The dependencies of a key rotation: the SSH connections, the lease, and the members' servers in the cloud. */
interface RotationDependencies {
  guests: Guests;
  held: Held;
  machines: Machines;
}

/**
 * Rotates the members' SSH key in two steps that surround the rest of a run. The first step authorizes and tests the
 * new key on every reachable member, and gives it to Nova for future servers. The last step removes the previous keys,
 * once the new key works on all members. Both steps are safe to repeat after an interruption.
 */
export class Admission {
  constructor(
    private readonly cluster: Pick<Inputs, "access" | "owner">,
    private readonly former: string[],
    private readonly tools: RotationDependencies,
  ) {}

  /** Authorizes the new key on these members, and switches their connections to it. It runs before all other steps. */
  async admit(members: Member[]): Promise<void> {
    const { present: currentKey, former } = await this.keys();
    if (former.length === 0) return;
    const { bastion } = this.cluster.access;
    if (bastion && (await this.tools.guests.bastionByFormer()))
      throw new Refused(
        "cannot rotate the SSH key until the bastion accepts the new key",
        `the bastion ${bastion.host} accepts only the previous key for ${bastion.user}`,
        "authorize the public key of access.privateKey on the bastion, then run `pulumi up` again",
      );
    await this.step(1, admission(namesOf(members)), async () => {
      await forEachInParallel(members, (member) => this.prove(member, currentKey));
      await this.tools.machines.giveKeys();
    });
  }

  /**
   * Removes the previous keys from these members, after all other steps. It first tests the new key again, because a
   * server that was created or rebuilt during the run may have received a previous key.
   */
  async dismiss(members: Member[]): Promise<void> {
    const { present: currentKey, former } = await this.keys();
    if (former.length === 0) return;
    await this.step(2, dismissal(namesOf(members)), async () => {
      await forEachInParallel(members, (member) => this.prove(member, currentKey));
      await forEachInParallel(members, async ({ name }) =>
        dismiss(await this.tools.guests.reach(name), this.cluster.access.user, former, currentKey),
      );
    });
  }

  /** Authorizes the new key on a member and logs in with it. Throws if that fails, so that the previous key is kept. */
  private async prove({ name }: Member, currentKey: string): Promise<void> {
    const guest = await this.tools.guests.reach(name);
    await admit(guest, this.cluster.access.user, currentKey);
    await this.tools.held
      .switchConnection(guest, () => this.tools.guests.byPresentKey(name))
      .catch((error) => {
        throw new Error(
          `cannot log in to ${name} with the new SSH key, so the previous key is kept: ${reason(error)}`,
          {
            cause: error,
          },
        );
      });
  }

  /** Returns the new and the previous public keys. A previous key that is the new key in another format is left out. */
  private async keys(): Promise<{ present: string; former: string[] }> {
    if (this.former.length === 0) return { present: "", former: [] };
    const [currentKey = "", ...former] = await Promise.all(
      [this.cluster.access.privateKey, ...this.former].map(publicHalf),
    );
    return { present: currentKey, former: former.filter((key) => !isSameKey(key, currentKey)) };
  }

  private async step(number: number, line: string, action: () => Promise<void>): Promise<void> {
    const log = (text: string) => console.log(`[${this.cluster.owner.cluster}] access step ${number}/2 ${text}`);
    const startedAt = Date.now();
    log(line);
    await action();
    log(`${line}: done in ${((Date.now() - startedAt) / 1000).toFixed(1)} s`);
  }
}

/**
 * Acts on members in parallel. It throws only after all have finished, so that none is still busy during a reconnect.
 */
async function forEachInParallel(members: Member[], action: (member: Member) => Promise<void>): Promise<void> {
  const results = await Promise.allSettled(members.map(action));
  const failed = results.find((result) => result.status === "rejected");
  if (failed) throw failed.reason;
}

const namesOf = (members: Member[]): string[] => members.map(({ name }) => name);
