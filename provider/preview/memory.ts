import type { Raw } from "../document/changes";
import { byName } from "../datastores";
import type { Memory } from "../guest/machine";

/**
 * Returns the lowest memory requirement among the given members. For a new cluster, the requirement includes headroom
 * (`room`) if the datastore specifies it. Returns undefined if the options are invalid or still unknown.
 */
export function memoryOf(
  { datastore, options: rawOptions }: Raw,
  members: string[],
  isNew: boolean,
): Memory | undefined {
  const {
    options: { schema },
    requirements,
  } = byName(datastore as string);
  const { data } = schema.safeParse(rawOptions);
  if (data === undefined) return undefined;
  const perMember = members.map((name) => {
    const { memory } = requirements(data, name);
    return isNew && memory.room !== undefined ? memory.room : memory;
  });
  return perMember.sort((a, b) => a.mib - b.mib)[0];
}
