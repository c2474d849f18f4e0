import { isDeepStrictEqual } from "node:util";
import { galera } from "../../provider/datastores/galera";
import type { InputsForPlanning, RawProperties } from "../../provider/document/changes";
import type { Outputs } from "../../provider/document/inputs";
import * as lifecycle from "../../provider/lifecycle";
import { Fleet } from "./fleet";
import { unwrapped } from "./wire";

/**
 * A Galera cluster with its journal and guards, driven in this process in the order in which the engine calls them.
 * The tests in test/simulation do the same with the real engine.
 */
export class JournaledStack {
  readonly fleet = new Fleet({});
  outs?: Outputs;
  inputs?: RawProperties;
  journal?: RawProperties;
  /** The members whose servers exist. */
  servers: string[] = [];
  /** False where the program cannot read the stack's last state, as in the preview of a stack without outputs. */
  isStateReadable = true;

  /** Returns the title of the change and the printed lines, or nothing if Pulumi would change nothing. */
  async preview(program: RawProperties): Promise<string[]> {
    this.fleet.printed.length = 0;
    const { inputs, changes } = await this.compare(program, await this.nextJournal(program));
    const lines = this.fleet.printed.map((line) => line.replace(/^\[orders\] /, ""));
    return changes ? [...Object.keys(inputs.plan as object), ...lines] : [];
  }

  /** Returns the steps that were performed. `continueOnError` tries the deletions even after the update failed. */
  async up(program: RawProperties, { continueOnError = false } = {}): Promise<string[]> {
    const done = this.fleet.done.length;
    const inputs = await this.register(program);
    try {
      if (inputs) [this.outs, this.inputs] = [await this.apply(inputs), inputs];
    } catch (error) {
      this.outs = (error as { properties: Outputs }).properties;
      this.inputs ??= inputs;
      if (!continueOnError) throw error;
    }
    await this.deleteServers(program);
    return this.fleet.done.slice(done);
  }

  /** Runs until `step`, such as `join orders-5`, is about to begin. Pulumi then records nothing of the cluster. */
  async killBefore(step: string, program: RawProperties): Promise<void> {
    const inputs = await this.register(program);
    this.fleet.beforeStep = (action, member) => {
      if (`${action} ${member}` === step) throw new Error("killed");
    };
    const outcome = await this.apply(inputs!).catch(String);
    this.fleet.beforeStep = () => undefined;
    if (typeof outcome !== "string" || !outcome.includes("killed")) throw new Error(`${step} never began: ${outcome}`);
  }

  /** Returns whether the engine reports the refresh as a change. */
  async refresh(): Promise<boolean> {
    this.outs = (await lifecycle.read("orders", this.outs!)).props as Outputs;
    return (await lifecycle.diff("orders", this.outs, this.inputs!)).changes === true;
  }

  /** Creates the servers and saves the journal. Returns the cluster's inputs if it is to be created or updated. */
  async register(program: RawProperties): Promise<RawProperties | undefined> {
    for (const { name } of (program as InputsForPlanning).members.filter(({ name }) => !this.servers.includes(name))) {
      this.servers.push(name);
      this.fleet.seen[name] = structuredClone(galera.model.newServer);
    }
    this.journal = await this.nextJournal(program);
    const { inputs, changes } = await this.compare(program, this.journal);
    return changes ? inputs : undefined;
  }

  /** Deletes the servers that the program no longer has, each after its guard. */
  async deleteServers(program: RawProperties): Promise<void> {
    for (const member of this.servers.filter(
      (each) => !(program as InputsForPlanning).members.some((m) => m.name === each),
    )) {
      await lifecycle.removeGuard(member, { cluster: "galera/orders", member });
      this.servers = this.servers.filter((each) => each !== member);
      delete this.fleet.seen[member];
    }
  }

  private async apply(inputs: RawProperties): Promise<Outputs> {
    const { outs } = await (this.outs ? lifecycle.update("orders", this.outs, inputs) : lifecycle.create(inputs));
    return outs as Outputs;
  }

  private async nextJournal(document: RawProperties): Promise<RawProperties> {
    const state = this.isStateReadable ? { cluster: this.outs, journal: this.journal } : {};
    const before = { resource: "orders", servers: {}, volumes: [], ...state };
    return unwrapped(
      (await lifecycle.checkJournal(this.journal, { cluster: "galera/orders", document, before })).inputs,
    );
  }

  private async compare(
    program: RawProperties,
    journal: RawProperties,
  ): Promise<{ inputs: RawProperties; changes: boolean }> {
    const checked = await lifecycle.check(this.inputs, { ...program, journal });
    if (checked.failures!.length > 0) throw new Error(checked.failures!.map(({ reason }) => reason).join("; "));
    const inputs = unwrapped(checked.inputs) as RawProperties;
    const forced = this.outs && (await lifecycle.diff("orders", this.outs, inputs)).changes;
    return { inputs, changes: forced ?? !isDeepStrictEqual(inputs, this.inputs) };
  }
}
