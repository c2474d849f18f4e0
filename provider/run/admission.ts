import { Refused, reason } from "../errors";
import type { Guests } from "../guest/guests";
import { admit, dismiss } from "../guest/keys";
import type { Held } from "../guest/lease";
import { publicHalf } from "../guest/ssh";
import type { Inputs } from "../document/inputs";
import { admission, dismissal, isSameKey } from "../security/keys";
import type { Machines } from "../cloud/machines";
import type { Member } from "../planning/spec";

/** What an admission works with: connections to the guests, the lease on them, and their servers in the cloud. */
interface Tools {
  guests: Guests;
  held: Held;
  machines: Machines;
}

/**
 * Brings members from former keys to the present one, around a run's other steps. First each member that is there lets
 * the present key in beside the former, and it is tried, and given to Nova for servers that are still to be made. At
 * the end of the run, when it is proven on all, the former go. Each part is done again from wherever it was cut.
 */
export class Admission {
  constructor(
    private readonly cluster: Pick<Inputs, "access" | "owner">,
    private readonly former: string[],
    private readonly tools: Tools,
  ) {}

  /** Lets the present key in on these members, before all else: from then on each is reached by it. */
  async admit(members: Member[]): Promise<void> {
    const { present, former } = await this.keys();
    if (former.length === 0) return;
    const { bastion } = this.cluster.access;
    if (bastion && (await this.tools.guests.bastionByFormer()))
      throw new Refused(
        "a former key goes only when the present one is let in everywhere",
        `${bastion.user} at ${bastion.host}, the bastion, lets in the former alone`,
        "let the public half of access.privateKey in there, and run `pulumi up` again",
      );
    await this.step(1, admission(namesOf(members)), async () => {
      await onEach(members, (member) => this.prove(member, present));
      await this.tools.machines.giveKeys();
    });
  }

  /**
   * Takes the former keys out on these members, after all else. The present one is proven on each again, for a server
   * that was made or rebuilt meanwhile may have been given the former.
   */
  async dismiss(members: Member[]): Promise<void> {
    const { present, former } = await this.keys();
    if (former.length === 0) return;
    await this.step(2, dismissal(namesOf(members)), async () => {
      await onEach(members, (member) => this.prove(member, present));
      await onEach(members, async ({ name }) =>
        dismiss(await this.tools.guests.reach(name), this.cluster.access.user, former, present),
      );
    });
  }

  /** Lets the present key in on a member, and tries it. Throws where it is not let in: then the former stays. */
  private async prove({ name }: Member, present: string): Promise<void> {
    const guest = await this.tools.guests.reach(name);
    await admit(guest, this.cluster.access.user, present);
    await this.tools.held
      .switchConnection(guest, () => this.tools.guests.byPresentKey(name))
      .catch((error) => {
        throw new Error(`${name} was given the new key and does not let it in, so the former stays: ${reason(error)}`, {
          cause: error,
        });
      });
  }

  /** The public halves. The same key may be written in several ways. */
  private async keys(): Promise<{ present: string; former: string[] }> {
    if (this.former.length === 0) return { present: "", former: [] };
    const [present = "", ...former] = await Promise.all(
      [this.cluster.access.privateKey, ...this.former].map(publicHalf),
    );
    return { present, former: former.filter((key) => !isSameKey(key, present)) };
  }

  private async step(number: number, line: string, act: () => Promise<void>): Promise<void> {
    const log = (text: string) => console.log(`[${this.cluster.owner.cluster}] access step ${number}/2 ${text}`);
    const began = Date.now();
    log(line);
    await act();
    log(`${line}: done in ${((Date.now() - began) / 1000).toFixed(1)} s`);
  }
}

/** Acts on members in parallel. It fails only after all have ended, so that none is still at work when the run reconnects. */
async function onEach(members: Member[], act: (member: Member) => Promise<void>): Promise<void> {
  const results = await Promise.allSettled(members.map(act));
  const failed = results.find((result) => result.status === "rejected");
  if (failed) throw failed.reason;
}

const namesOf = (members: Member[]): string[] => members.map(({ name }) => name);
