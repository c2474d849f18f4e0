import type { MemberStatus } from "../../provider/member/status";
import { describeSteps, type Step } from "../../provider/planning/step";
import { isSamePublicKey } from "../../provider/security/sshKeys";
import { answer } from "../support/machine";
import { hostKeyOf } from "./cloud";
import { applyStep, observe, partialSteps } from "./members";
import type { Desired, Listener, Server, World } from "./world";

const authorizedKeysFile = "/home/debian/.ssh/authorized_keys";
const actionOf = (step: Step): string => describeSteps([{ ...step, note: undefined }])[0]!;

/** The guests' side of the calls that `processes/redirect.js` makes. Leases are always free. */
export class Guests {
  constructor(
    private readonly world: World,
    private readonly listener: Listener,
  ) {}

  /** Returns the server's host key, and the index of the first public key that it accepts, or -1. */
  connect(address: string, keys: string[]): { hostKey: string; accepted: number } {
    const [id, server] = this.serverAt(address);
    const lines = server.authorizedKeys.split("\n");
    const accepted = keys.findIndex((key) => lines.some((line) => isSamePublicKey(line, key)));
    return { hostKey: hostKeyOf(id, server), accepted };
  }

  execute(address: string, command: string): string {
    const [, server] = this.serverAt(address);
    if (command.includes("$EPOCHREALTIME"))
      return answer(command, server.name, { MemTotal: "16000000", MemAvailable: "15000000" });
    return command.includes("authorized_keys") ? `/home/debian\ndebian\n${server.authorizedKeys}` : "";
  }

  async write(address: string, path: string, content: string): Promise<boolean> {
    if (path !== authorizedKeysFile) return true;
    const [, server] = this.serverAt(address);
    const action = `${content.length > server.authorizedKeys.length ? "admit" : "dismiss"} ${server.name}`;
    await this.listener({ source: "key", when: "before", action });
    server.authorizedKeys = content;
    await this.listener({ source: "key", when: "after", action });
    return true;
  }

  observe(desired: Desired, name: string): MemberStatus {
    const member = desired.spec.members.find((each) => each.name === name);
    if (member?.volume && this.serverAt(member.address)[1].volume !== member.volume)
      return { is: "unreachable", why: `its volume ${member.volume} is not attached` };
    return observe(this.world, desired, name);
  }

  async beginStep(desired: Desired, step: Step): Promise<void> {
    const partial = () => partialSteps(this.world, desired, step);
    await this.listener({ source: "step", when: "before", action: actionOf(step), partial });
  }

  async finishStep(desired: Desired, step: Step): Promise<void> {
    applyStep(this.world, desired, step);
    await this.listener({ source: "step", when: "after", action: actionOf(step) });
  }

  private serverAt(address: string): [id: string, server: Server] {
    const found = Object.entries(this.world.servers).find(([, server]) => server.address === address);
    if (!found) throw new Error(`connect EHOSTUNREACH ${address}:22`);
    return found;
  }
}
