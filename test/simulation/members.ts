import { majorVersionOf } from "../../provider/datastores/vertica/upgradePaths";
import type { MemberStatus, CommonHostStatus } from "../../provider/member/status";
import type { Step } from "../../provider/planning/step";
import { memberNamesOf } from "../../provider/planning/spec";
import { defaultCaNames } from "../../provider/security/authorities";
import {
  authoritiesForRotationStage,
  trustBundleOf,
  splitCertificates,
  certificateStatusOf,
  certificateChecksum,
} from "../../provider/security/bundle";
import { sha256 } from "../../provider/datastores/redis/settings/configuration";
import * as redis from "../provider/datastores/redis/model";
import { models } from "./models";
import { versionIn } from "./programs";
import type { Configuration, Desired, World } from "./world";

// The planner models only have flags such as `configured` and `secured`, which are true of one program. This file
// records the values that each member has, and derives the flags from those and from the program that asks.

/** A member's state in any of the models. */
export type State = CommonHostStatus & {
  is: MemberStatus["is"];
  data?: boolean | { is: string };
  state?: string;
  current?: boolean;
  secured?: boolean;
  tuned?: boolean;
  release?: string;
  tables?: string;
  features?: string;
  kSafety?: { is: number; wanted: number };
  /** The state that the models keep for a process that is down. */
  was?: { features?: string };
  catalog?: unknown;
};

export const stateOf = (world: World, name: string): State => world.model[name] as State;

/** The configuration that a member should have, apart from its certificates. */
export function configurationFor(world: World, spec: Pick<Desired["spec"], "members" | "options">, name: string) {
  const model = models[world.datastore];
  const { fixed = "", live = "" } = model.settings(spec.options, name);
  const peers = model.peers(spec.members, name).map(({ address }) => address);
  return { fixed: JSON.stringify(fixed), live: JSON.stringify(live), peers: peers.join() };
}

const fileFor = (world: World, { spec, authority }: Desired, name: string): Configuration => ({
  ...configurationFor(world, spec, name),
  bundle: world.datastore === "vertica" ? "" : trustBundleOf(authority),
});

const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);
const addressesOf = ({ spec }: Desired): string => spec.members.map(({ address }) => address).join();

/** Whether a Redis process rejects this run: its administrator's password is derived from a CA that the run lacks. */
function rejectsRun(world: World, { authority }: Desired, name: string): boolean {
  const process = world.processes[name];
  if (world.datastore !== "redis" || !process) return false;
  return !splitCertificates(process.bundle).some((certificate) => trustBundleOf(authority).includes(certificate));
}

/** Returns the status that the datastore's `observe` reports for a member. */
export function observe(world: World, desired: Desired, name: string): MemberStatus {
  const isRejected = rejectsRun(world, desired, name);
  if (isRejected && stateOf(world, name).hasHadData)
    throw new Error("the server is active and does not answer its administrator: CERTIFICATE_VERIFY_FAILED");
  const model = isRejected ? redis.outage(world.model as redis.Seen, [name], true) : world.model;
  const { was: _, catalog: __, ...self } = model[name] as State;
  const wanted = fileFor(world, desired, name);
  self.configured = isSame(world.files[name], wanted);
  if (self.is === "up") self.current = world.processes[name]!.fixed === wanted.fixed;
  const group = models[world.datastore].accounts(name);
  const hasPasswords = group === undefined || isSame(world.passwords[group], desired.passwords);
  if (world.datastore === "vertica") return observeVertica(world, desired, self, hasPasswords) as MemberStatus;

  self.installed &&= self.version === desired.spec.options.version;
  if (world.datastore === "redis") self.secured = world.files[name] && hasPasswords;
  else if (self.is === "up" && (world.datastore !== "mongodb" || self.state === "primary"))
    self.secured &&= hasPasswords;
  return { ...self, ...observeCertificates(world, desired, name) } as MemberStatus;
}

function observeCertificates(world: World, { spec, authority }: Desired, name: string): object {
  const text = world.files[name]?.bundle ?? "";
  // Only Galera keeps trusting a removed CA until it restarts.
  const loaded = world.datastore === "galera" ? (world.processes[name]?.loaded ?? []) : [];
  const dropped = loaded.filter((certificate) => !text.includes(certificate)).map(certificateChecksum);
  const answers = { bundle: text, record: sha256(text), dropped: dropped.join(" ") };
  return certificateStatusOf(spec.authorities ?? defaultCaNames, authority, answers);
}

function observeVertica({ catalog }: World, desired: Desired, self: State, hasPasswords: boolean): State {
  if (self.is !== "up") return self;
  const { options, authorities = defaultCaNames } = desired.spec;
  const isCertified = catalog.bundle === trustBundleOf(desired.authority) && catalog.addresses === addressesOf(desired);
  const secured = self.secured && hasPasswords && isCertified;
  return {
    ...self,
    kSafety: { is: self.kSafety!.is, wanted: options.kSafety! },
    tuned: catalog.settings === JSON.stringify(options.configuration),
    secured,
    ...(secured && { authorities }),
  };
}

/** Applies a whole step to the world. */
export function applyStep(world: World, desired: Desired, step: Step): void {
  prepareModel(world, desired, step);
  const [members, orphans] = splitOrphans(world);
  world.model = { ...models[world.datastore].after(members, step, memberNamesOf(desired.spec)), ...orphans };
  for (const name of step.on) applyToMember(world, desired, step, name);
  if (world.datastore === "vertica") applyToCatalog(world, desired, step);
  updateProcesses(world);
}

/** Returns the worlds that a kill in the middle of a step can leave. */
export function partialSteps(before: World, desired: Desired, step: Step): World[] {
  const world = structuredClone(before);
  prepareModel(world, desired, step);
  const [members, orphans] = splitOrphans(world);
  return models[world.datastore].during(members, step, memberNamesOf(desired.spec)).map((model) => {
    const partial = structuredClone({ ...world, model: { ...model, ...orphans } });
    // A model may finish the step on some members. Those members then have what the step writes.
    const finished = step.on.filter((name) => !isSame(model[name], world.model[name]));
    if (["install", "configure"].includes(step.do) || (step.do === "secure" && world.datastore === "redis"))
      for (const name of finished) applyToMember(partial, desired, step, name);
    if (["restart", "resize"].includes(step.do)) for (const name of finished) delete partial.processes[name];
    updateProcesses(partial);
    return partial;
  });
}

/** Separates the members that have left and lost their servers. A killed run leaves their volumes, which no step sees. */
function splitOrphans({ model, servers }: World): [members: World["model"], orphans: World["model"]] {
  const hasServer = (name: string) => Object.values(servers).some((server) => server.name === name);
  const entries = Object.entries(model);
  const orphans = entries.filter(([name, self]) => (self as State).left && !hasServer(name));
  return [Object.fromEntries(entries.filter((entry) => !orphans.includes(entry))), Object.fromEntries(orphans)];
}

function prepareModel(world: World, desired: Desired, step: Step): void {
  // `start` restarts a Redis process that rejects the run.
  const restarted = step.on.filter((name) => step.do === "start" && rejectsRun(world, desired, name));
  if (restarted.length > 0) world.model = redis.outage(world.model as redis.Seen, restarted);
  for (const name of restarted) delete world.processes[name];
  for (const self of Object.values(world.model) as State[])
    if (self.kSafety) self.kSafety = { is: self.kSafety.is, wanted: desired.spec.options.kSafety! };
}

function applyToMember(world: World, desired: Desired, step: Step, name: string): void {
  const { datastore } = world;
  if (step.do === "install") install(world, desired, name);
  if (step.do === "configure") configure(world, desired, step, name);
  if (step.do === "rebuild") delete world.files[name];
  if (["restart", "resize"].includes(step.do)) delete world.processes[name];
  const setsPasswords = [
    step.do === "secure",
    datastore === "redis" && step.do === "configure",
    datastore === "mongodb" && ["bootstrap", "initiate"].includes(step.do),
  ];
  if (setsPasswords.includes(true)) world.passwords[models[datastore].accounts(name)!] = desired.passwords;
}

function install(world: World, { spec }: Desired, name: string): void {
  const { version } = spec.options;
  if (world.datastore === "vertica") return void (stateOf(world, name).release = version);
  const { image } = Object.values(world.servers).find((server) => server.name === name)!;
  const offered = versionIn(world.datastore, image);
  if (offered !== version) throw new Error(`${name} is offered ${offered} by ${image}, wanted ${version}`);
  stateOf(world, name).version = version;
}

function configure(world: World, desired: Desired, step: Step, name: string): void {
  const isRejected = rejectsRun(world, desired, name);
  const authority = authoritiesForRotationStage(step.argument, desired.authority, world.files[name]?.bundle ?? "");
  const file = fileFor(world, { ...desired, authority }, name);
  world.files[name] = file;
  const process = world.processes[name];
  if (!process || isRejected) return;
  const loaded = [...new Set([...process.loaded, ...splitCertificates(file.bundle)])];
  world.processes[name] = { ...file, fixed: process.fixed, loaded };
}

function applyToCatalog({ catalog }: World, desired: Desired, step: Step): void {
  if (["bootstrap", "tune"].includes(step.do)) catalog.settings = JSON.stringify(desired.spec.options.configuration);
  if (step.do === "secure")
    Object.assign(catalog, { bundle: trustBundleOf(desired.authority), addresses: addressesOf(desired) });
}

/** A process that has just started reads its configuration file, and opens the data with its version. */
function updateProcesses(world: World): void {
  const members = Object.entries(world.model) as [string, State][];
  for (const [name, self] of members) {
    if (self.is === "down") {
      delete world.processes[name];
      continue;
    }
    const file = world.files[name];
    if (!file) throw new Error(`${name} cannot start without a configuration file`);
    world.processes[name] ??= { ...file, loaded: splitCertificates(file.bundle) };
    if (world.datastore === "galera") self.tables ??= self.version;
    const version = self.release === undefined ? self.version : majorVersionOf(self.release);
    if (self.mounted) self.writtenBy = version;
    if (world.datastore === "mongodb" && ["primary", "secondary"].includes(self.state ?? ""))
      self.features ??= members.map(([, other]) => other.features).find(Boolean) ?? self.version;
  }
}

/** Returns the reason why the cluster still needs a member's server and volume, if it does. */
export function whyNeeded(world: World, name: string): string | undefined {
  const self = world.model[name] as State | undefined;
  if (!self) return undefined;
  if (self.is !== "down") return "its database is running";
  if (models[world.datastore].isListed(world.model, name)) return "the cluster still lists it";
  const hasData = typeof self.data === "object" ? self.data.is !== "none" : self.data;
  return hasData && self.hasHadData && !self.left ? "it holds data and has not left the cluster" : undefined;
}
