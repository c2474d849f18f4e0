import { hostname } from "node:os";
import { setInterval, clearInterval } from "node:timers";
import { reason, Refused } from "../errors";
import { eventually } from "../eventually";
import type { Guest } from "./guest";
import { sh } from "./shell";

export const folder = "/run/datastores";
/** Seconds without renewal after which a run counts as dead. Counted by the guest's uptime: clocks may be set. */
const lifetime = 30;
const held = 75;
/** Seconds to wait for a command whose connection dropped: a little more than the time limit of a command. */
const commandSeconds = 930;

/**
 * The shell words that stop a command on a guest whose lease another run holds. A command outlives its run, so
 * each holds `busy` shared, and a lease changes hands only when nobody does.
 */
export const onlyUnder = (run: string): string =>
  sh`mkdir -p ${folder}; exec 8>${folder}/busy; flock -s 8
[ "$(head -n 1 ${folder}/lease 2>/dev/null)" = ${run} ] || { echo "this run no longer holds the lease of this guest" >&2; exit ${held}; }`;

/** Of what a shell was given, that which stands behind those words. */
export const commandOf = (script: string): string => script.split(`exit ${held}; }\n`).at(-1)!;

const take = (run: string, title: string) =>
  sh`
mkdir -p ${folder}; exec 9>${folder}/lock; flock 9
read -r uptime _ </proc/uptime; now=\${uptime%.*}
if [ -s ${folder}/lease ]; then
  { read -r owner; read -r until; read -r what; } <${folder}/lease
  if [ "$owner" != ${run} ] && [ "$now" -lt "$until" ]; then echo "$((until - now)) $what"; exit 0; fi
  if [ "$owner" != ${run} ]; then exec 8>${folder}/busy; flock -x -n 8 || { echo "1 $what (a command of it still runs)"; exit 0; }; fi
fi
` + write(run, title);

/** Writes the lease. The script must hold `lock` and have set `now`. */
const write = (
  run: string,
  title: string,
) => sh`printf '%s\\n' ${run} "$((now + ${lifetime}))" ${title} >${folder}/lease.new
mv ${folder}/lease.new ${folder}/lease`;

/** Prints `busy` while a command that may change the guest is running. */
const printBusy = sh`exec 8>${folder}/busy; flock -x -n 8 || echo busy`;

/**
 * Gives the lease the new ID `id` if the run still has it, expired or not, and then does `printBusy`. Otherwise it prints
 * what happened to the lease. The IDs of a run are its name, and its name with a dot and a number. Only a reboot removes
 * the file `lock`.
 */
const transfer = (run: string, id: string, title: string) =>
  sh`
[ -e ${folder}/lock ] || { echo rebooted; exit 0; }
exec 9>${folder}/lock; flock 9
[ -s ${folder}/lease ] || { echo removed; exit 0; }
{ read -r owner; read -r _; read -r what; } <${folder}/lease
[ "\${owner%%.*}" = ${run} ] || { echo "held $what"; exit 0; }
read -r uptime _ </proc/uptime; now=\${uptime%.*}
` + `${write(id, title)}\n${printBusy}`;

/** What the run that holds this guest's lease says of itself, or nothing. Only looks. */
export const holder = async (guest: Guest): Promise<string> =>
  (
    await guest.probe(sh`
[ -s ${folder}/lease ] || exit 0
{ read -r _; read -r until; read -r what; } <${folder}/lease
read -r uptime _ </proc/uptime
[ "\${uptime%.*}" -ge "$until" ] || echo "$what"`)
  ).trim();

export interface Held {
  release(): Promise<void>;
  /** Has a guest boot anew by our own act, which ends its lease: taken again on the guest that the act answers. */
  through(guest: Guest, act: () => Promise<Guest>): Promise<void>;
  /** Moves a guest's lease to the connection that `connect` returns, which replaces the current one. */
  switchConnection(guest: Guest, connect: () => Promise<Guest>): Promise<void>;
  /**
   * Stops renewing, before the connections are replaced. Returns the lease ID for the new connections. Once a guest has
   * that ID, it refuses any command that is still on its way over an old connection.
   */
  suspend(): string;
  /** Continues to hold a guest's lease over a new connection. Refuses if the run has lost that lease. */
  resume(guest: Guest): Promise<void>;
  /** Waits until no command from before `suspend` is running on a resumed guest. */
  awaitCommands(): Promise<void>;
}

/**
 * Takes the lease of every guest and keeps it renewed until `release`. All are asked side by side; where another run
 * has one, all are given back and asked one after another, in the order given: the same for every run, so that two runs
 * cannot each hold half and wait for the other. The lease of a dead run is waited for.
 */
export async function lease(guests: Guest[], run: string, doing: string): Promise<Held> {
  const leases = new Leases(run, `${doing}, on ${hostname()}, since ${new Date().toISOString()}`);
  try {
    await leases.takeAll(guests);
  } catch (error) {
    await leases.release();
    throw error;
  }
  return leases;
}

class Leases implements Held {
  /** The guests whose leases are being renewed, by name. */
  private readonly taken = new Map<string, Guest>();
  /** The members that this run has rebooted, and whose leases it has yet to take again. */
  private readonly rebooted = new Set<string>();
  /** The members on which a command from a dropped connection may still be running. */
  private readonly busy = new Set<string>();
  private id: string;
  private suspensions = 0;
  private renewal: Promise<unknown> = Promise.resolve();
  private readonly timer = setInterval(() => this.renew(), (lifetime * 1000) / 3);

  constructor(
    private readonly run: string,
    private readonly title: string,
  ) {
    this.id = run;
  }

  async takeAll(guests: Guest[]): Promise<void> {
    // Renewed from the first answer on: another guest may be slow to give its.
    const asked = await Promise.allSettled(
      guests.map(async (guest) => {
        if ((await tryOn(guest, this.id, this.title)) === "") this.taken.set(guest.name, guest);
      }),
    );
    const failed = asked.find(({ status }) => status === "rejected") as PromiseRejectedResult | undefined;
    if (failed) throw failed.reason;
    if (this.taken.size === guests.length) return;
    await this.giveBack();
    this.taken.clear();
    for (const guest of guests) await this.take(guest);
  }

  readonly release = async (): Promise<void> => {
    clearInterval(this.timer);
    await this.renewal;
    await this.giveBack();
  };

  async through(guest: Guest, act: () => Promise<Guest>): Promise<void> {
    this.taken.delete(guest.name);
    await this.renewal;
    const again = await act();
    this.rebooted.add(guest.name);
    await this.take(again);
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
    const answer = (await guest.probe(transfer(this.run, this.id, this.title))).trim();
    if (answer === "rebooted" && this.rebooted.has(name)) return this.take(guest);
    if (answer !== "" && answer !== "busy") throw leaseLost(name, answer);
    if (answer === "busy") this.busy.add(name);
    else this.busy.delete(name);
    this.rebooted.delete(name);
    this.taken.set(name, guest);
  }

  async awaitCommands(): Promise<void> {
    for (const guest of [...this.taken.values()].filter(({ name }) => this.busy.has(name))) {
      guest.log("a command from before the connection dropped is still running; waiting for it to end");
      await eventually(
        `the interrupted command on ${guest.name} to end`,
        { seconds: commandSeconds, log: guest.log },
        async () => (await guest.probe(printBusy)).trim() === "" || "it is still running",
      );
      this.busy.delete(guest.name);
    }
  }

  private async take(guest: Guest): Promise<void> {
    await takeOn(guest, this.id, this.title);
    this.rebooted.delete(guest.name);
    this.taken.set(guest.name, guest);
  }

  private renew(): void {
    this.renewal = Promise.all([...this.taken.values()].map((guest) => this.renewOn(guest)));
  }

  // By `run`: a lease that was lost is not taken again, for the plan of this run is old by then.
  private async renewOn(guest: Guest): Promise<void> {
    await guest.run(take(this.id, this.title)).catch((error) => guest.log(`lease not renewed: ${reason(error)}`));
  }

  /** The lease of a busy member is left to expire, which makes the next run wait for the command. */
  private async giveBack(): Promise<void> {
    const idle = [...this.taken.values()].filter(({ name }) => !this.busy.has(name));
    await Promise.allSettled(idle.map((guest) => guest.run(sh`rm -f ${folder}/lease`)));
  }
}

/** Returns the refusal for what `transfer` printed on a member whose lease the run no longer has. */
function leaseLost(name: string, answer: string): Refused {
  if (answer === "rebooted")
    return new Refused(
      "cannot continue after an unexpected reboot of a member",
      `${name} rebooted during the run, which ended its lease`,
      "run `pulumi up` again",
    );
  const holder = /^held (.*)/.exec(answer)?.[1];
  return new Refused(
    "cannot continue, because the run lost its lease while it was disconnected",
    holder
      ? `${name} is held by: ${holder}`
      : `the lease of ${name} is gone, as after another run, \`unlock --force\` or a reboot`,
    "wait until any other run has ended, then run `pulumi up` again",
  );
}

/** Nothing when the lease is ours, else the seconds that it has left and whose it is. */
const tryOn = async (guest: Guest, run: string, title: string): Promise<string> =>
  (await guest.probe(take(run, title))).trim();

async function takeOn(guest: Guest, run: string, title: string) {
  const began = Date.now();
  let told = false;
  for (;;) {
    const holder = await tryOn(guest, run, title);
    if (holder === "") return;
    const [seconds, ...what] = holder.split(" ");
    if (Date.now() - began > (lifetime + 10) * 1000)
      throw new Refused(
        "one run at a time changes a cluster",
        `${guest.name} is held by: ${what.join(" ")}`,
        "wait until that run ends, or end it; its lease ends by itself 30 s after it",
      );
    if (!told) guest.log(`held by another run (${what.join(" ")}); its lease ends in ${seconds} s unless it is alive`);
    told = true;
    await new Promise((resolve) => setTimeout(resolve, 1000));
  }
}
