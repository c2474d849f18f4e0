import type { AnyDatastore } from "../datastores/datastore";
import { errorMessage } from "../errors";
import type { GuestConnections } from "../guest/guests";
import type { HeldLeases } from "../guest/lease";
import { isRunCancelled } from "../interruption";
import type { RunContext } from "../member/runContext";
import type { MemberStatus } from "../member/status";
import type { ApprovedPlan } from "../planning/approval";
import { reconcileCluster } from "./reconcile";

/** The maximum number of reconnections in a run, and the seconds to wait for the members each time. */
export const reconnectLimits = { reconnections: 5, seconds: 120 };

/**
 * Lets a run continue after an SSH connection drops, without resending any command. The run:
 * 1. opens new connections to the members;
 * 2. confirms that it still holds the cluster's lease (an expiring lock);
 * 3. waits for its earlier commands to finish on the members;
 * 4. observes the members and plans again.
 */
export class SshReconnector {
  private count = 0;
  private isAllowed = true;

  /** `dispensable` lists the members in the `forget` argument. The run continues even if they stay unreachable. */
  constructor(
    private readonly guests: GuestConnections,
    private readonly dispensable: string[],
    private readonly log: (line: string) => void,
  ) {}

  /**
   * Calls `attempt`. If it fails while an SSH connection is down, reconnects and calls it again.
   *
   * The type of the error is ignored, because a step may wrap a connection error or misreport it as a database outage.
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

  /** Reconnects to the members after `failure`. If that is not possible, rethrows `failure` with any further errors. */
  private async recover(failure: unknown, heldLease?: HeldLeases): Promise<void> {
    if (!this.canReconnect()) throw failure;
    this.log(`interrupted: ${errorMessage(failure).replaceAll("\n", "; ")}`);
    while (this.count++ < reconnectLimits.reconnections) {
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

  /**
   * Runs an action that reboots a member. If the action fails, the run ends without reconnecting, because the reboot
   * drops the connection on purpose.
   */
  async runReboot<Result>(action: () => Promise<Result>): Promise<Result> {
    try {
      return await action();
    } catch (error) {
      this.isAllowed = false;
      throw error;
    }
  }

  /** Runs the observe, plan and execute loop (`reconcileCluster`), and restarts it after each dropped connection. */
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
      // A failed step can leave asynchronous work running. That work must not use the new connections.
      const guest: RunContext["guest"] = (name) =>
        hasEnded
          ? Promise.reject(new Error(`cannot connect to ${name} from a step that has already ended`))
          : cluster.guest(name);
      const resuming = approved.resuming || hasActed;
      try {
        return await reconcileCluster(guarded, { ...cluster, rollout, guest }, { ...approved, resuming }, this.log);
      } finally {
        hasEnded = true;
      }
    }, heldLease);
  }

  /**
   * Wraps a datastore so that it throws instead of planning or starting a step while an SSH connection is down. A
   * healthy member whose connection has dropped would look unreachable or unresponsive. The run's lease on that member
   * could also expire.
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
    this.log(`lost the SSH connection to ${dropped}; reconnecting (${this.count} of ${reconnectLimits.reconnections})`);
    const names = this.guests.reconnect(reconnectLimits.seconds, heldLease?.suspend());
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
        `reconnected ${reconnectLimits.reconnections} times. Check the network path to the members, then run \`pulumi up\` again`,
    );
  }
}

/** Combines errors into one flat `AggregateError`. A single error is returned unchanged. */
function combineErrors(errors: unknown[]): unknown {
  if (errors.length === 1) return errors[0];
  const all = errors.flatMap((error) => (error instanceof AggregateError ? (error.errors as unknown[]) : [error]));
  return new AggregateError(all, all.map(errorMessage).join("\n"));
}
