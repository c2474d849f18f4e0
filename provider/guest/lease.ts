import { hostname } from "node:os";
import { setInterval, clearInterval } from "node:timers";
import { errorMessage, Refused } from "../errors";
import { waitUntil } from "../waiting";
import type { Guest } from "./guest";
import { sh } from "./shell";

export const leaseDirectory = "/run/datastores";
/** Time without renewal after which a lease expires. It is measured by the guest's uptime, because clocks can jump. */
const leaseTtlSeconds = 30;
const leaseLostExitCode = 75;
/**
 * Time to wait for a command to finish after its SSH connection dropped. It slightly exceeds `runTimeoutSeconds` in
 * commands.ts, after which the guest kills the command.
 */
const commandWaitSeconds = 930;

/**
 * Returns shell lines that abort a command unless this run holds the guest's lease (a lock with a timeout).
 *
 * The lines also take a shared lock on the file `busy`, which lasts until the command exits. No other run can take over
 * the lease while that file is locked. This matters because a command keeps running if `pulumi up` is killed.
 */
export const requireLeaseScript = (run: string): string =>
  sh`mkdir -p ${leaseDirectory}; exec 8>${leaseDirectory}/busy; flock -s 8
[ "$(head -n 1 ${leaseDirectory}/lease 2>/dev/null)" = ${run} ] || { echo "this run no longer holds the lease of this guest" >&2; exit ${leaseLostExitCode}; }`;

/** Returns a script without the lines that `requireLeaseScript` added at its start. */
export const stripLeaseCheckFromScript = (script: string): string =>
  script.split(`exit ${leaseLostExitCode}; }\n`).at(-1)!;

/**
 * Returns a script that acquires or renews a guest's lease. If another run holds the lease, the script prints the
 * seconds until it expires and a description of that run.
 */
const acquireLeaseScript = (run: string, title: string) =>
  sh`
mkdir -p ${leaseDirectory}; exec 9>${leaseDirectory}/lock; flock 9
read -r uptime _ </proc/uptime; now=\${uptime%.*}
if [ -s ${leaseDirectory}/lease ]; then
  { read -r owner; read -r until; read -r what; } <${leaseDirectory}/lease
  if [ "$owner" != ${run} ] && [ "$now" -lt "$until" ]; then echo "$((until - now)) $what"; exit 0; fi
  if [ "$owner" != ${run} ]; then exec 8>${leaseDirectory}/busy; flock -x -n 8 || { echo "1 $what (a command of it still runs)"; exit 0; }; fi
fi
` + writeLeaseScript(run, title);

/**
 * Returns shell commands that write the lease file. The calling script must have locked the file `lock`, and set `$now`
 * to the guest's uptime.
 */
const writeLeaseScript = (
  run: string,
  title: string,
) => sh`printf '%s\\n' ${run} "$((now + ${leaseTtlSeconds}))" ${title} >${leaseDirectory}/lease.new
mv ${leaseDirectory}/lease.new ${leaseDirectory}/lease`;

/** Script that prints `busy` if a mutating command is running on the guest. */
const printBusy = sh`exec 8>${leaseDirectory}/busy; flock -x -n 8 || echo busy`;

/**
 * Returns a script that resumes this run's lease after a reconnection, even if the lease has expired. The script
 * changes the lease ID to `id`, which has the form `RUN.NUMBER`. It prints one of:
 * - nothing: the lease was resumed.
 * - `busy`: the lease was resumed, but an earlier command is still running.
 * - `rebooted`: a reboot erased the lease. Only a reboot removes the `lock` file, so its absence proves one.
 * - `removed`: the lease file was deleted.
 * - `held …`: another run holds the lease.
 */
const transferLeaseScript = (run: string, id: string, title: string) =>
  sh`
[ -e ${leaseDirectory}/lock ] || { echo rebooted; exit 0; }
exec 9>${leaseDirectory}/lock; flock 9
[ -s ${leaseDirectory}/lease ] || { echo removed; exit 0; }
{ read -r owner; read -r _; read -r what; } <${leaseDirectory}/lease
[ "\${owner%%.*}" = ${run} ] || { echo "held $what"; exit 0; }
read -r uptime _ </proc/uptime; now=\${uptime%.*}
` + `${writeLeaseScript(id, title)}\n${printBusy}`;

/** Returns the description of the run that holds a guest's lease, or an empty string. Changes nothing. */
export const readLeaseHolder = async (guest: Guest): Promise<string> =>
  (
    await guest.probe(sh`
[ -s ${leaseDirectory}/lease ] || exit 0
{ read -r _; read -r until; read -r what; } <${leaseDirectory}/lease
read -r uptime _ </proc/uptime
[ "\${uptime%.*}" -ge "$until" ] || echo "$what"`)
  ).trim();

/** The leases (locks with a timeout) that a run holds on its guests, so that no other run changes them. */
export interface HeldLeases {
  release(): Promise<void>;
  /**
   * Calls `reboot`, and then acquires the guest's lease again, because a reboot erases the lease. `reboot` must return
   * the reconnected guest.
   */
  holdAcrossReboot(guest: Guest, reboot: () => Promise<Guest>): Promise<void>;
  /** Replaces a guest's SSH connection with the one that `connect` returns, and renews the lease over the new one. */
  switchConnection(guest: Guest, connect: () => Promise<Guest>): Promise<void>;
  /**
   * Stops renewing the leases, and returns a new lease ID. Call this before replacing the connections.
   *
   * `resume` writes the new ID to a guest. That guest then rejects any command that arrives late on an old connection,
   * because the command carries the old ID.
   */
  suspend(): string;
  /** Resumes a guest's lease over a new connection. Throws if the run has lost that lease. */
  resume(guest: Guest): Promise<void>;
  /** After a reconnection, waits for the commands that were started on the old connections to finish. */
  awaitCommands(): Promise<void>;
}

/**
 * Acquires the lease (a lock with a timeout) of every guest, and renews the leases until `release` is called. If a dead
 * run still holds a lease, waits for that lease to expire.
 */
export async function acquireLeases(guests: Guest[], run: string, description: string): Promise<HeldLeases> {
  const leases = new Leases(run, `${description}, on ${hostname()}, since ${new Date().toISOString()}`);
  try {
    await leases.takeAll(guests);
  } catch (error) {
    await leases.release();
    throw error;
  }
  return leases;
}

class Leases implements HeldLeases {
  /** The guests whose leases are being renewed, by name. */
  private readonly taken = new Map<string, Guest>();
  /** The members that this run has rebooted, and whose leases it has not yet acquired again. */
  private readonly rebooted = new Set<string>();
  /** The members on which a command from a dropped connection may still be running. */
  private readonly busy = new Set<string>();
  private id: string;
  private suspensions = 0;
  private renewal: Promise<unknown> = Promise.resolve();
  private readonly timer = setInterval(() => this.renew(), (leaseTtlSeconds * 1000) / 3);

  constructor(
    private readonly run: string,
    private readonly title: string,
  ) {
    this.id = run;
  }

  async takeAll(guests: Guest[]): Promise<void> {
    // Start renewing each lease as soon as it is acquired, because another guest may be slow to respond.
    const results = await Promise.allSettled(
      guests.map(async (guest) => {
        if ((await tryAcquire(guest, this.id, this.title)) === "") this.taken.set(guest.name, guest);
      }),
    );
    const failed = results.find(({ status }) => status === "rejected") as PromiseRejectedResult | undefined;
    if (failed) throw failed.reason;
    if (this.taken.size === guests.length) return;
    // Another run holds some leases. Release ours and take them one at a time. Every run uses the same order, so two
    // runs cannot deadlock with half of the leases each.
    await this.releaseIdleLeases();
    this.taken.clear();
    for (const guest of guests) await this.take(guest);
  }

  readonly release = async (): Promise<void> => {
    clearInterval(this.timer);
    await this.renewal;
    await this.releaseIdleLeases();
  };

  async holdAcrossReboot(guest: Guest, reboot: () => Promise<Guest>): Promise<void> {
    this.taken.delete(guest.name);
    await this.renewal;
    const rebootedGuest = await reboot();
    this.rebooted.add(guest.name);
    await this.take(rebootedGuest);
  }

  async switchConnection(guest: Guest, connect: () => Promise<Guest>): Promise<void> {
    this.taken.delete(guest.name);
    await this.renewal;
    let current = guest;
    try {
      current = await connect();
    } finally {
      this.taken.set(guest.name, current);
    }
    await this.renewOn(current);
  }

  suspend(): string {
    this.taken.clear();
    this.id = `${this.run}.${++this.suspensions}`;
    return this.id;
  }

  async resume(guest: Guest): Promise<void> {
    const { name } = guest;
    const output = (await guest.probe(transferLeaseScript(this.run, this.id, this.title))).trim();
    if (output === "rebooted" && this.rebooted.has(name)) return this.take(guest);
    if (output !== "" && output !== "busy") throw leaseLostError(name, output);
    if (output === "busy") this.busy.add(name);
    else this.busy.delete(name);
    this.rebooted.delete(name);
    this.taken.set(name, guest);
  }

  async awaitCommands(): Promise<void> {
    for (const guest of [...this.taken.values()].filter(({ name }) => this.busy.has(name))) {
      guest.log("a command from before the connection dropped is still running; waiting for it to finish");
      await waitUntil(
        `the interrupted command on ${guest.name} to finish`,
        { seconds: commandWaitSeconds, log: guest.log },
        async () => (await guest.probe(printBusy)).trim() === "" || "it is still running",
      );
      this.busy.delete(guest.name);
    }
  }

  private async take(guest: Guest): Promise<void> {
    await acquireOrWait(guest, this.id, this.title);
    this.rebooted.delete(guest.name);
    this.taken.set(guest.name, guest);
  }

  private renew(): void {
    this.renewal = Promise.all([...this.taken.values()].map((guest) => this.renewOn(guest)));
  }

  // Uses `run`, which checks the lease first. A lost lease must not be reacquired, because the plan is stale by then.
  private async renewOn(guest: Guest): Promise<void> {
    await guest
      .run(acquireLeaseScript(this.id, this.title))
      .catch((error) => guest.log(`lease not renewed: ${errorMessage(error)}`));
  }

  /**
   * Releases the leases, except on members where an interrupted command may still be running. Those leases are left to
   * expire, which makes the next run wait for the command.
   */
  private async releaseIdleLeases(): Promise<void> {
    const idle = [...this.taken.values()].filter(({ name }) => !this.busy.has(name));
    await Promise.allSettled(idle.map((guest) => guest.run(sh`rm -f ${leaseDirectory}/lease`)));
  }
}

/** Returns the error for a run that has lost its lease on a guest. `output` comes from `transferLeaseScript`. */
function leaseLostError(name: string, output: string): Refused {
  if (output === "rebooted")
    return new Refused(
      "cannot continue after an unexpected reboot of a member",
      `${name} rebooted during the run, which erased the lease that locks out other runs`,
      "run `pulumi up` again",
    );
  const holder = /^held (.*)/.exec(output)?.[1];
  return new Refused(
    "cannot continue, because the run lost its lease while it was disconnected",
    holder
      ? `the lease of ${name} is held by: ${holder}`
      : `the lease of ${name} was removed, probably by another run, \`unlock --force\` or a reboot`,
    "wait until any other run has ended, then run `pulumi up` again",
  );
}

/**
 * Tries once to acquire a guest's lease. Returns an empty string on success. Otherwise returns the seconds until the
 * lease expires, followed by a description of the run that holds it.
 */
const tryAcquire = async (guest: Guest, run: string, title: string): Promise<string> =>
  (await guest.probe(acquireLeaseScript(run, title))).trim();

/** Acquires a guest's lease, and waits for a dead run's lease to expire. Throws if the holder keeps renewing it. */
async function acquireOrWait(guest: Guest, run: string, title: string) {
  const startedAt = Date.now();
  let hasLogged = false;
  for (;;) {
    const holder = await tryAcquire(guest, run, title);
    if (holder === "") return;
    const [seconds, ...holderWords] = holder.split(" ");
    if (Date.now() - startedAt > (leaseTtlSeconds + 10) * 1000)
      throw new Refused(
        "cannot change a cluster while another run holds its lease",
        `the lease of ${guest.name} is held by: ${holderWords.join(" ")}`,
        "wait for that run to finish, or stop it. Its lease expires 30 s after it stops",
      );
    if (!hasLogged)
      guest.log(`held by another run (${holderWords.join(" ")}); its lease expires in ${seconds} s unless renewed`);
    hasLogged = true;
    await new Promise((resolve) => setTimeout(resolve, 1000));
  }
}
