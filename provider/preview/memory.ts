import type { RawProperties } from "../document/changes";
import { datastoreByName } from "../datastores";
import type { MemoryRequirement } from "../guest/machine";

/**
 * Returns the smallest of the members' memory requirements. A flavor with less memory is too small for every member.
 * For a new cluster, the requirement includes the spare memory that the datastore asks for (`room`).
 *
 * Returns undefined if the options are invalid or still unknown.
 */
export function smallestMemoryRequirement(
  { datastore, options: rawOptions }: RawProperties,
  members: string[],
  isNew: boolean,
): MemoryRequirement | undefined {
  const {
    options: { schema },
    requirements,
  } = datastoreByName(datastore as string);
  const { data } = schema.safeParse(rawOptions);
  if (data === undefined) return undefined;
  const perMember = members.map((name) => {
    const { memory } = requirements(data, name);
    return isNew && memory.room !== undefined ? memory.room : memory;
  });
  return perMember.sort((a, b) => a.mib - b.mib)[0];
}
