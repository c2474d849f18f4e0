import { aptGetCommand, buildAptFailureError, isAptRunning, runAptScript, waitForApt } from "../guest/apt";
import type { Guest } from "../guest/guest";
import { sh } from "../guest/shell";
import type { RunContext } from "../member/runContext";
import type { Member } from "../planning/spec";
import type { Step } from "../planning/step";
import { sha256 } from "./installation";

type Handler = (cluster: RunContext, member: Member, step: Step) => Promise<void>;

/** The hash of the last `systemUpgradeTrigger` that a member's root disk has had, written after the reboot. */
const markerFile = "/etc/datastores/system-upgraded";
const successFile = "/run/datastores/apt-succeeded";
const timeoutSeconds = 3600;

/** This upgrade removes no package, and leaves out those on hold, which include the database's. */
const upgradeCommand = [
  ...aptGetCommand,
  ...["-o", "Dpkg::Options::=--force-confdef", "-o", "Dpkg::Options::=--force-confold"],
  ...["--with-new-pkgs", "upgrade"],
];

export async function needsSystemUpgrade({ addOns, guest }: RunContext, { name }: Member): Promise<boolean> {
  const trigger = addOns?.systemUpgradeTrigger;
  if (trigger === undefined) return false;
  return (await (await guest(name)).probe(sh`cat ${markerFile} 2>/dev/null || true`)) !== sha256(trigger);
}

/** Runs apt, and returns its failure instead of throwing it. */
async function runApt(guest: Guest, commands: string): Promise<Error | undefined> {
  if (await isAptRunning(guest)) await waitForApt(guest, timeoutSeconds);
  await guest.run(sh`mkdir -p /run/datastores; rm -f ${successFile}`);
  await runAptScript(guest, `\ndpkg --configure -a && ${commands} && touch ${successFile}`, timeoutSeconds);
  const hasFailed = (await guest.probe(sh`[ -e ${successFile} ] || echo yes`)) !== "";
  return hasFailed ? buildAptFailureError(guest, "upgrade", ["the system"]) : undefined;
}

/**
 * Wraps a datastore's step `resize`, so that it upgrades an outdated member while the database is stopped. In the step
 * `upgrade-system`, a plain reboot takes the place of the resize.
 *
 * The packages are downloaded while the database still runs. If their installation fails, the database starts again
 * before the step fails.
 */
export const withSystemUpgrade =
  (resize: Handler): Handler =>
  async (cluster, member, step) => {
    const isRealResize = step.do === "resize";
    if (!(await needsSystemUpgrade(cluster, member))) return isRealResize ? resize(cluster, member, step) : undefined;
    const download = sh`fetch 120 ${aptGetCommand} update && fetch 1200 ${upgradeCommand} --download-only`;
    let failure = await runApt(await cluster.guest(member.name), download);
    if (failure) throw failure;
    const upgradeAndReboot = async () => {
      failure = await runApt(await cluster.guest(member.name), sh`${upgradeCommand}`);
      if (isRealResize) await cluster.resize!(member);
      if (failure) return;
      if (!isRealResize) await cluster.reboot!(member);
      const guest = await cluster.guest(member.name);
      await guest.run("mkdir -p /etc/datastores");
      await guest.write(markerFile, sha256(cluster.addOns!.systemUpgradeTrigger!));
    };
    await resize({ ...cluster, resize: upgradeAndReboot }, member, asResize(step));
    if (failure) throw failure;
  };

/** Members that run a step together coordinate through the step's object, so they must all get the same one. */
const resizeSteps = new WeakMap<Step, Step>();

function asResize(step: Step): Step {
  if (!resizeSteps.has(step)) resizeSteps.set(step, { ...step, do: "resize" });
  return resizeSteps.get(step)!;
}
