import type { Raw } from "../document/changes";
import { byName } from "../datastores";
import type { Memory } from "../guest/machine";

/**
 * The memory that each of these members needs at least, and for a new cluster its `room`, where the database names one.
 * Options that are not known yet need nothing.
 */
export function memoryOf({ datastore, options: given }: Raw, members: string[], isNew: boolean): Memory | undefined {
  const {
    options: { schema: options },
    requirements: needs,
  } = byName(datastore as string);
  const { data } = options.safeParse(given);
  if (data === undefined) return undefined;
  const all = members.map((name) => {
    const { memory } = needs(data, name);
    return isNew && memory.room !== undefined ? memory.room : memory;
  });
  return all.sort((a, b) => a.mib - b.mib)[0];
}
