import { Command, type Result, type RunOptions } from "./command";
import { declarationOf, type Program } from "./programs";
import { emptyWorld, type DatastoreName, type World } from "./world";

export { sharedEnvironment, type Result, type RunOptions } from "./command";

const emptyState = JSON.stringify({ version: 3, checkpoint: { stack: "organization/shop/dev" } });
const up = ["up", "--yes", "--skip-preview"];

/** A Pulumi state and the world that it manages. Commands run one at a time, with the real engine. */
export class Stack {
  private running?: Command;

  constructor(
    readonly world: World,
    private state: string = emptyState,
  ) {}

  static empty = (datastore: DatastoreName): Stack => new Stack(emptyWorld(datastore));

  /** The text of the state file. */
  get checkpoint(): string {
    return this.running?.checkpoint ?? this.state;
  }

  /** Returns an independent copy. While a run is held, that is what `kill -9` and `pulumi cancel` would leave. */
  copy(world: World = this.world): Stack {
    return new Stack(structuredClone(world), this.checkpoint);
  }

  /** Runs `pulumi up`. Without a program, the cluster is no longer declared. */
  up(program: Program | undefined, options?: RunOptions): Promise<Result> {
    return this.run(up, program, options);
  }

  preview(program: Program | undefined, options?: RunOptions): Promise<Result> {
    return this.run(["preview"], program, options);
  }

  refresh(options?: RunOptions): Promise<Result> {
    return this.run(["refresh", "--yes", "--skip-preview"], undefined, options);
  }

  destroy(options?: RunOptions): Promise<Result> {
    return this.run(["destroy", "--yes", "--skip-preview"], undefined, options);
  }

  /**
   * Runs `pulumi up` on each stack. Stacks with the same state share one run of the engine, and those whose answers
   * diverge from the first stack's start again in a run of their own.
   */
  static async upAll(stacks: Stack[], program: Program | undefined): Promise<Map<Stack, Result>> {
    const results = new Map<Stack, Result>();
    const groups = groupsOf(stacks, ({ state }) => state);
    for (const [first, ...others] of groups) {
      const copies = others.map(({ world }) => structuredClone(world));
      const [result, ...more] = await first.runWith(copies, up, program);
      results.set(first, result!);
      for (const [index, stack] of others.entries()) {
        results.set(stack, more[index]!);
        if (more[index]!.divergence !== undefined) continue;
        Object.assign(stack.world, copies[index]);
        stack.state = first.state;
      }
      const diverged = others.filter((stack) => results.get(stack)!.divergence !== undefined);
      groups.push(...groupsOf(diverged, (stack) => results.get(stack)!.divergence!));
    }
    return results;
  }

  /** Runs any command of `pulumi`. */
  async run(args: string[], program?: Program, options?: RunOptions): Promise<Result> {
    return (await this.runWith([], args, program, options))[0]!;
  }

  private async runWith(others: World[], args: string[], program?: Program, options: RunOptions = {}) {
    const cluster = program ? declarationOf(this.world.datastore, program) : null;
    const command = (this.running = new Command(this.state, cluster, options));
    try {
      return await command.run(args, [this.world, ...others]);
    } finally {
      this.state = command.checkpoint;
      this.running = undefined;
      command.remove();
    }
  }
}

function groupsOf(stacks: Stack[], keyOf: (stack: Stack) => string): [Stack, ...Stack[]][] {
  const keys = [...new Set(stacks.map(keyOf))];
  return keys.map((key) => stacks.filter((stack) => keyOf(stack) === key) as [Stack, ...Stack[]]);
}
