import { existsSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";

/** Checks one requirement of a tier. Returns a description of it if this machine does not meet it. */
export type Requirement = () => string | undefined;

const isInstalled = (program: string): boolean =>
  (process.env.PATH ?? "").split(delimiter).some((folder) => existsSync(join(folder, program)));

export const root: Requirement = () => (process.getuid?.() === 0 ? undefined : "root");

export const linux: Requirement = () => (process.platform === "linux" ? undefined : "Linux");

export const debian: Requirement = () => {
  const release = existsSync("/etc/os-release") ? readFileSync("/etc/os-release", "utf8") : "";
  return /^VERSION_CODENAME=bookworm$/m.test(release) ? undefined : "Debian 12";
};

export const programs =
  (...names: string[]): Requirement =>
  () =>
    names.filter((name) => !isInstalled(name)).join(", ") || undefined;

/** Requires either Pulumi or Go, which can build it. */
export const pulumi: Requirement = () => (isInstalled("pulumi") || isInstalled("go") ? undefined : "pulumi or go");

/** Returns a sentence that lists the unmet needs, or undefined if all are met. */
export function describeUnmetNeeds(needs: Requirement[]): string | undefined {
  const unmet = needs.map((need) => need()).filter((each) => each !== undefined);
  return unmet.length === 0 ? undefined : `it needs ${unmet.join(", ")}`;
}
