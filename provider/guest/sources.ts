import type { Guest } from "./guest";
import { sh } from "./shell";

/** A source of packages, and the key that signs it. */
export interface Source {
  /** A line as apt takes it: `deb https://… 50x main`. Or several lines, of sources with one key. */
  source: string;
  /** In ASCII armour, or where it is to be had. */
  key: string;
}

const keyFile = "/etc/apt/keyrings/datastores.asc";
const sourceFile = "/etc/apt/sources.list.d/datastores.list";

/** Has apt take packages from a source, which counts only for what its key has signed. */
export async function addSource(guest: Guest, { source, key }: Source): Promise<void> {
  await guest.run(sh`mkdir -p /etc/apt/keyrings`);
  if (/^https:\/\/\S+$/.test(key.trim()))
    await guest.run(
      sh`curl -fsSL --retry 3 --max-time 60 -o ${keyFile}.new ${key.trim()} && mv ${keyFile}.new ${keyFile}`,
    );
  else await guest.write(keyFile, `${key.trim()}\n`);
  const signed = source.replace(
    /^[ \t]*deb\s+(\[)?/gm,
    (_, bracket) => `deb [signed-by=${keyFile}${bracket ? "" : "]"} `,
  );
  await guest.write(sourceFile, `${signed.trim()}\n`);
}
