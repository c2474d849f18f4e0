import type { RunContext } from "./runContext";

/** Returns the members in lost regions, except those that are still being removed and that respond over SSH. */
export async function unreachableLostMembers({ spec, leaving, guest }: RunContext): Promise<string[]> {
  const { names = [] } = spec.lost ?? {};
  const attempts = await Promise.allSettled(
    names.map((name) =>
      leaving.some((member) => member.name === name) ? guest(name) : Promise.reject(new Error(name)),
    ),
  );
  return names.filter((_, index) => attempts[index]!.status === "rejected");
}
