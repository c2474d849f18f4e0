import { deepEqual, equal } from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { derivePublicKey } from "../../components/keys";
import { splitCertificates } from "../../provider/security/bundle";
import { isSamePublicKey } from "../../provider/security/sshKeys";
import { configurationFor, stateOf } from "./members";
import { models } from "./models";
import { declarationOf, membersOf, privateKeyOf, type Program } from "./programs";
import type { Result, RunOptions, Stack } from "./stack";
import { fingerprintOf, resourcesIn } from "./state";
import type { Options, World } from "./world";

export function assertOutcome({ outcome, output }: Result, expected: Result["outcome"]): void {
  equal(outcome, expected, `the run ${outcome === "killed" ? "was killed" : outcome}:\n${output}`);
}

export const assertNoViolations = ({ world }: Stack): void => deepEqual(world.violations, []);

/** Runs `pulumi up` once, and asserts that the world then matches the program and that a preview is empty. */
export async function assertConverges(stack: Stack, program: Program, options?: RunOptions): Promise<Result> {
  const result = await stack.up(program, options);
  assertMatches(stack, program, result);
  await assertPreviewIsEmpty(stack, program);
  return result;
}

/** Asserts that a run has succeeded, has deleted nothing that was needed, and has left what the program says. */
export function assertMatches(stack: Stack, program: Program, result: Result): void {
  const problems = [...stack.world.violations];
  if (result.outcome === "succeeded") problems.push(...differences(stack, program));
  equal(problems.length, 0, `the run ${result.outcome}, and ${problems.join("; ")}:\n${result.output}`);
  assertOutcome(result, "succeeded");
}

/** A preview depends on the state and the program alone, so each pair is previewed once. */
const previewed = new Set<string>();

export async function assertPreviewIsEmpty(stack: Stack, program: Program): Promise<void> {
  const key = fingerprintOf(stack.checkpoint) + JSON.stringify(program);
  if (previewed.has(key)) return;
  const { outcome, output } = await stack.preview(program, { flags: ["--expect-no-changes", "--diff"] });
  equal(outcome, "succeeded", `the next preview is not empty:\n${output}`);
  previewed.add(key);
}

/** Asserts that the cloud has no resources left. */
export function assertCloudIsEmpty({ world }: Stack): void {
  deepEqual(Object.keys(world.resources), []);
}

type Expectation = [what: string, actual: unknown, expected: unknown];

const unmet = (expectations: Expectation[]): string[] =>
  expectations
    .filter(([, actual, expected]) => !isDeepStrictEqual(actual, expected))
    .map(([what, actual, expected]) => `${what} is ${JSON.stringify(actual)}, not ${JSON.stringify(expected)}`);

/** Lists the differences between the world and the program. Only the CA certificates come from the state. */
export function differences(stack: Stack, program: Program): string[] {
  const { world } = stack;
  const members = membersOf(world.datastore, program);
  const missing = unmet(resourceExpectations(world, members));
  if (missing.length > 0) return missing;

  const component = resourcesIn(stack.checkpoint).find(({ type }) => type.startsWith("pulumi-openstack-datastores:"));
  const { caCertificate = "", status } = component?.outputs ?? {};
  const certificates = splitCertificates(String(caCertificate));
  const publicKey = derivePublicKey("db", privateKeyOf(program.key));
  const problems = unmet([
    ["the status output", status, "ready"],
    ["the list of CAs in the caCertificate output", certificates.map(nameOf), program.authorities],
    ["the key pair's match", Object.values(world.keyPairs).map((key) => isSamePublicKey(key, publicKey)), [true]],
    ...members.flatMap((name) => memberExpectations(world, program, name, { certificates, publicKey })),
  ]);
  if (problems.length > 0 || program.state === "stopped") return problems;
  return models[world.datastore].problems(world.model, members);
}

const nameOf = (certificate: string): string =>
  /authority (\S+)/.exec(new X509Certificate(certificate).subject)?.[1] ?? "1";

function resourceExpectations(world: World, members: string[]): Expectation[] {
  const withVolume = members.filter((name) => !name.includes("router"));
  const expected = { Instance: members, Port: members, Volume: withVolume, VolumeAttach: withVolume };
  return Object.entries(expected).map(([type, names]) => [
    `the list of ${type} resources`,
    Object.values(world.resources)
      .flatMap((resource) => (resource.type === type ? [resource.name] : []))
      .sort(),
    names.toSorted(),
  ]);
}

function memberExpectations(
  world: World,
  program: Program,
  name: string,
  { certificates, publicKey }: { certificates: string[]; publicKey: string },
): Expectation[] {
  const servers = Object.values(world.servers);
  const serverOf = (member: string) => servers.find((server) => server.name === member)!;
  const options = declarationOf(world.datastore, program).args as Options;
  const members = membersOf(world.datastore, program).map((each) => ({ ...serverOf(each), server: "", volume: "" }));
  const wanted = configurationFor(world, { members, options }, name);
  const [server, self, file, process] = [
    serverOf(name),
    stateOf(world, name),
    world.files[name],
    world.processes[name],
  ];
  const isStopped = program.state === "stopped";
  const isVertica = world.datastore === "vertica";
  const accounts = models[world.datastore].accounts(name);
  const trusts = (bundle = "") => isDeepStrictEqual(splitCertificates(bundle), certificates);
  const keys = server.authorizedKeys.trim().split("\n");

  const expectations: Expectation[] = [
    ["flavor", server.flavor, program.flavor],
    ["image", server.image, program.image],
    ["match of each authorized key", keys.map((key) => isSamePublicKey(key, publicKey)), [true]],
    ["version", self.release ?? self.version, options.version],
    ["process", self.is, isStopped ? "down" : "up"],
    ["stop marker", Boolean(self.held), isStopped],
    ["leave marker", self.left, false],
    ["configuration", file && { fixed: file.fixed, live: file.live, peers: file.peers }, wanted],
    ["trust in exactly the stack's CAs", trusts(isVertica ? world.catalog.bundle : file?.bundle), true],
  ];
  if (accounts) expectations.push(["list of passwords", world.passwords[accounts], [program.password]]);
  if (isVertica) expectations.push(["catalog", world.catalog.settings, JSON.stringify(options.configuration)]);
  if (process) expectations.push(["running configuration", [process.fixed, process.live], [wanted.fixed, wanted.live]]);
  if (process && !isVertica) expectations.push(["process's trust", trusts(process.bundle), true]);
  return expectations.map(([what, ...values]) => [`${name}'s ${what}`, ...values]);
}
