import { equal } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { exec, powerOn } from "../../devcloud";
import { until, type Fixture } from "./fixture";

const bootId = "cat /proc/sys/kernel/random/boot_id";

/** Members that shut down with the others, but stay off until `meanwhile` has ended. */
export interface Late {
  names: string[];
  /** Runs once all other members have booted. */
  meanwhile(): Promise<unknown>;
}

/** Reboots all members at once from within. Returns the time at which the last one began to boot, in milliseconds. */
export async function rebootAll(fixture: Fixture, late?: Late): Promise<number> {
  const { names } = fixture.cluster;
  const isLate = (name: string) => late?.names.includes(name) ?? false;
  const before = await Promise.all(names.map((name) => fixture.runOn(name, bootId)));
  const untilBooted = (name: string) =>
    until(`${name} to boot`, async () => (await fixture.runOn(name, bootId)) !== before[names.indexOf(name)], 600);
  await Promise.all(
    names.map((name) =>
      fixture.cluster
        .guest(name)
        .probe(`systemctl --no-block ${isLate(name) ? "poweroff" : "reboot"}`)
        // The shutdown may drop the connection before the command returns. The new boot ID proves that it ran.
        .catch(() => undefined),
    ),
  );
  await Promise.all(names.filter((name) => !isLate(name)).map(untilBooted));
  if (late) {
    for (const name of late.names) await until(`${name} to be off`, () => isOff(name), 300);
    await late.meanwhile();
    await powerOn(late.names);
    await Promise.all(late.names.map(untilBooted));
  }
  const boots = await Promise.all(
    names.map((name) => fixture.runOn(name, "date +%s.%N; cut -d ' ' -f 1 /proc/uptime")),
  );
  return Math.max(...boots.map((lines) => lines.split("\n").map(Number)).map(([now, up]) => (now! - up!) * 1000));
}

async function isOff(name: string): Promise<boolean> {
  const show = ["server", "show", name, "-f", "value", "-c", "status"];
  return (await exec(["openstack", "--os-cloud", "devcloud", ...show])).stdout === "SHUTOFF";
}

/**
 * Reboots all members, and checks that the cluster accepts writes again without a Pulumi run, that all members take part
 * again, and that no acknowledged write is lost. Prints the seconds from the last boot to the first accepted write.
 */
export function recoversFromReboot(fixture: Fixture, title: string, late?: Late): Promise<void> {
  const reboot = async () => {
    const lastBoot = await rebootAll(fixture, late);
    await fixture.untilItWrites();
    const seconds = (fixture.firstWriteAfter(lastBoot) - lastBoot) / 1000;
    console.log(`        ${title}: first accepted write ${seconds.toFixed(1)} s after the last boot`);
  };
  return fixture.during(title, reboot, { within: 900, patience: 5 });
}

/**
 * Waits, and checks that the unit has neither ended nor been restarted on any of these members. Such a unit uses none of
 * the starts that systemd allows it, so the start limit does not bound how late another member may be.
 */
export async function keepRunning(fixture: Fixture, names: string[], unit: string, seconds: number): Promise<void> {
  await sleep(seconds * 1000);
  for (const name of names) {
    const shown = await fixture.runOn(
      name,
      `systemctl show -P NRestarts ${unit}; systemctl show -P ActiveState ${unit}`,
    );
    equal(shown.replace("activating", "active"), "0\nactive", `restarts and state of ${unit} on ${name}`);
  }
}
