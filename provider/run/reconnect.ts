import type { AnyDatastore } from "../datastores/datastore";
import { errorMessage } from "../errors";
import type { GuestConnections } from "../guest/guests";
import type { HeldLeases } from "../guest/lease";
import { isRunCancelled } from "../interruption";
import type { RunContext } from "../member/runContext";
import type { MemberStatus } from "../member/status";
import type { ApprovedPlan } from "../planning/approval";
import { reconcile } from "./reconcile";

/** The maximum number of reconnections in a run, and the seconds to wait for the members each time. */
export const limits = { reconnections: 5, seconds: 120 };

/**
 * Continues a run after an SSH connection dropped. No command is ever sent twice: the run replaces all connections,
 * confirms its lease, waits for the commands that it left behind, and starts again from what it observes.
 */
export class Reconnection {
  private count = 0;
  private isAllowed = true;

  /** `dispensable` names the members that the run can do without: those in `forget`. */
  constructor(
    private readonly guests: GuestConnections,
    private readonly dispensable: string[],
    private readonly log: (line: string) => void,
  ) {}

  /**
   * Calls `attempt`, and calls it again after reconnecting if it fails while a connection is down. The state of the
   * connections decides, because steps wrap the error of a dropped connection or mistake it for a database that is down.
   */
  async retry<Result>(attempt: () => Promise<Result>, heldLease?: HeldLeases): Promise<Result> {
    for (;;) {
      try {
        return await attempt();
      } catch (error) {
        await this.recover(error, heldLease);
      }
    }
  }

  /** Reconnects after `failure`. Throws it, with the reason to give up, if the run cannot continue. */
  private async recover(failure: unknown, heldLease?: HeldLeases): Promise<void> {
    if (!this.canReconnect()) throw failure;
    this.log(`interrupted: ${errorMessage(failure).replaceAll("\n", "; ")}`);
    while (this.count++ < limits.reconnections) {
      try {
        return await this.reconnect(heldLease);
      } catch (error) {
        if (!this.canReconnect()) throw combineErrors([failure, error]);
      }
    }
    throw combineErrors([failure, this.tooManyDrops()]);
  }

  private canReconnect(): boolean {
    return this.isAllowed && this.guests.dropped().length > 0 && !isRunCancelled();
  }

  /** Runs an action that reboots a member. If it fails, the run ends: the dropped connection is not the cause. */
  async runReboot<Result>(action: () => Promise<Result>): Promise<Result> {
    try {
      return await action();
    } catch (error) {
      this.isAllowed = false;
      throw error;
    }
  }

  /** Calls `reconcile`, and again after each dropped connection. */
  reconcile(
    datastore: AnyDatastore,
    cluster: RunContext<unknown>,
    approved: ApprovedPlan,
    heldLease: HeldLeases,
  ): Promise<Record<string, MemberStatus>> {
    let hasActed = false;
    let { rollout } = cluster;
    const guarded = this.withConnectionChecks(datastore, () => (hasActed = true));
    return this.retry(async () => {
      // The canary may have been chosen from an observation that the dropped connection made inaccurate.
      if (!hasActed) rollout = {};
      let hasEnded = false;
      // A failed step can leave work of its own running, which must not get the new connections.
      const guest: RunContext["guest"] = (name) =>
        hasEnded ? Promise.reject(new Error("this attempt of the run has ended")) : cluster.guest(name);
      const resuming = approved.resuming || hasActed;
      try {
        return await reconcile(guarded, { ...cluster, rollout, guest }, { ...approved, resuming }, this.log);
      } finally {
        hasEnded = true;
      }
    }, heldLease);
  }

  /**
   * Wraps a datastore so that it neither plans nor begins a step while a connection is down. The observation would show
   * a healthy member as unreachable or silent, and that member's lease is no longer being renewed.
   */
  private withConnectionChecks(datastore: AnyDatastore, onStep: () => void): AnyDatastore {
    const requireConnections = () => {
      const dropped = this.guests.dropped();
      if (dropped.length > 0) throw new Error(`the SSH connection to ${dropped.join(", ")} dropped`);
    };
    const steps = Object.entries(datastore.actions.handlers).map(([name, step]): [string, typeof step] => [
      name,
      async (...args) => {
        requireConnections();
        onStep();
        await step(...args);
      },
    ]);
    return {
      ...datastore,
      plan: (wanted, observed) => {
        requireConnections();
        return datastore.plan(wanted, observed);
      },
      actions: { ...datastore.actions, handlers: Object.fromEntries(steps) },
    };
  }

  private async reconnect(heldLease?: HeldLeases): Promise<void> {
    const dropped = this.guests.dropped().join(", ");
    this.log(`lost the SSH connection to ${dropped}; reconnecting (${this.count} of ${limits.reconnections})`);
    const names = this.guests.reconnect(limits.seconds, heldLease?.suspend());
    // Each lease is renewed as soon as its member answers, because another member may take minutes.
    const results = await Promise.allSettled(names.map((name) => this.resume(name, heldLease)));
    const errors = results.flatMap((result) => (result.status === "rejected" ? [result.reason as unknown] : []));
    if (errors.length > 0) throw combineErrors(errors);
    await heldLease?.awaitCommands();
    this.log("reconnected; continuing from the current state of the members");
  }

  private async resume(name: string, heldLease?: HeldLeases): Promise<void> {
    const guest = await this.guests.reach(name).catch((error: unknown) => {
      if (this.dispensable.includes(name)) return undefined;
      this.isAllowed = false;
      const remedy = "Run `pulumi up` again once it is reachable";
      throw new Error(`cannot reconnect to ${name}: ${errorMessage(error)}. ${remedy}`, { cause: error });
    });
    if (guest) await heldLease?.resume(guest);
  }

  private tooManyDrops(): Error {
    return new Error(
      `cannot continue: the SSH connection to ${this.guests.dropped().join(", ")} dropped after the run had already ` +
        `reconnected ${limits.reconnections} times. Check the network path to the members, then run \`pulumi up\` again`,
    );
  }
}

/** Returns one error that has all of these as its reasons. */
function combineErrors(errors: unknown[]): unknown {
  if (errors.length === 1) return errors[0];
  const all = errors.flatMap((error) => (error instanceof AggregateError ? (error.errors as unknown[]) : [error]));
  return new AggregateError(all, all.map(errorMessage).join("\n"));
}
