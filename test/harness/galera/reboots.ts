import { deepEqual, equal, ok } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../fixture";
import type { GaleraFixture } from "./fixture";

/** The most seconds from the last member's boot to the first accepted write. */
const promisedSeconds = 90;
const delayUnit = "/etc/systemd/system/boot-delay.service";

/** Reboots the members of a fixture's cluster, and watches what their recovery agents do. */
export class Reboots {
  constructor(private readonly fixture: GaleraFixture) {}

  readonly on = (name: string, command: string): Promise<string> => this.fixture.cluster.guest(name).probe(command);

  onAll(command: string): Promise<string[]> {
    return Promise.all(this.fixture.cluster.names.map((name) => this.on(name, command)));
  }

  /** Reboots these members at once. Their connections end, perhaps before the command does. */
  async reboot(names = this.fixture.cluster.names): Promise<void> {
    await Promise.all(names.map((name) => this.on(name, "touch /run/not-rebooted")));
    await Promise.all(names.map((name) => this.on(name, "systemctl reboot --no-block").catch(() => undefined)));
  }

  /** Makes a member's next boot take so many seconds longer, before its network is up. */
  async delayBoot(name: string, seconds: number): Promise<void> {
    await this.on(
      name,
      `printf '%s\\n' '[Unit]' DefaultDependencies=no 'Before=sysinit.target network-pre.target' Wants=network-pre.target '[Service]' Type=oneshot 'ExecStart=sleep ${seconds}' 'ExecStart=touch /run/boot-delayed' 'ExecStart=-rm ${delayUnit}' '[Install]' WantedBy=sysinit.target >${delayUnit}
systemctl enable --quiet --no-reload boot-delay`,
    );
  }

  /** Waits until every rebooted member is reachable again. */
  untilBack(seconds = 120): Promise<void> {
    const areBack = async () => {
      await this.fixture.again();
      return (await this.onAll("ls /run/not-rebooted 2>/dev/null || true")).every((answer) => answer === "");
    };
    return until("all members to have rebooted", areBack, seconds);
  }

  /** Counts the lines with this text that each member's agent has logged since the boot. */
  logged(text: string, names = this.fixture.cluster.names): Promise<number[]> {
    return Promise.all(names.map((name) => this.fixture.told(name, text, "-b -t datastores-recovery")));
  }

  untilLogged(text: string, names = this.fixture.cluster.names): Promise<void> {
    return until(`${names.join(", ")} to log "${text}"`, async () => (await this.logged(text, names)).every(Boolean));
  }

  /** The members that their agents have bootstrapped since their boots, once for each bootstrap. */
  async bootstrapped(): Promise<string[]> {
    const counts = await this.logged("bootstrapping the cluster");
    return this.fixture.cluster.names.flatMap((name, index) => Array<string>(counts[index]!).fill(name));
  }

  /** Checks for so many seconds that no server among these answers as a part of a primary component. */
  async staysDown(seconds: number, names = this.fixture.cluster.names): Promise<void> {
    const statusOf = async (name: string) =>
      (await this.fixture.wsrep(name).catch(() => undefined))?.wsrep_cluster_status;
    for (const end = Date.now() + seconds * 1000; Date.now() < end; await sleep(2000))
      ok(!(await Promise.all(names.map(statusOf))).includes("Primary"), "a member is in a primary component");
  }

  /**
   * Causes an outage, and expects the cluster to accept a write in time and with no run. `outage` ends when all
   * members answer again. Then every member must be in the cluster, with every acknowledged row.
   */
  async recovers(title: string, outage: () => Promise<unknown>): Promise<void> {
    const { names } = this.fixture.cluster;
    const measured = async () => {
      await outage();
      await this.fixture.untilItWrites();
      const wrote = Date.now() / 1000;
      // The guests share this machine's clock. A delayed boot counts from the end of its delay.
      const boots = await this.onAll(
        `stat -c %.3Y /run/boot-delayed 2>/dev/null || date -d "$(systemctl show -P UserspaceTimestamp)" +%s`,
      );
      const seconds = wrote - Math.max(...boots.map(Number));
      console.log(`        ${title}: ${seconds.toFixed(0)} s from the last boot to the first accepted write`);
      ok(seconds > 0 && seconds <= promisedSeconds, `${seconds} s`);
    };
    await this.fixture.during(title, measured, { within: 600, patience: 3 });
    await this.fixture.whole(names);
  }

  /** Reboots all members at once, and expects exactly one bootstrap. */
  async recoversFromRebootOfAll(title: string): Promise<void> {
    await this.recovers(title, async () => {
      await this.reboot();
      await this.untilBack();
    });
    equal((await this.bootstrapped()).length, 1);
  }

  /** Expects that no run has anything to do, also after it has observed the members. */
  async needsNoRun(): Promise<void> {
    await this.fixture.refresh();
    deepEqual(await this.fixture.previewed(), []);
  }
}
