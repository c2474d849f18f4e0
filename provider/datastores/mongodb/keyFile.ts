import { randomBytes } from "node:crypto";
import { Refused } from "../../errors";
import { sh } from "../../guest/shell";
import { allMemberNames } from "../../member/runContext";
import { keyFile, type MongoDbContext } from "./configuration";

const keyCache = new WeakMap<MongoDbContext["spec"], Promise<string>>();

/**
 * Returns the secret that members use to authenticate to each other, which is the content of MongoDB's key file.
 *
 * - The key is read from the members. If no member has one, a new key is generated.
 * - The result is cached, so that one `pulumi up` gives all members the same key.
 * - The key is stored only on the members. Losing it is harmless, because no data depends on it.
 */
export function getOrCreateSharedKey(cluster: MongoDbContext): Promise<string> {
  const key = keyCache.get(cluster.spec) ?? readOrGenerateKey(cluster);
  keyCache.set(cluster.spec, key);
  return key;
}

async function readOrGenerateKey(cluster: MongoDbContext): Promise<string> {
  const members = allMemberNames(cluster).filter((name) => !cluster.spec.forget?.includes(name));
  const readKeyFile = async (name: string) => (await cluster.guest(name)).probe(sh`cat ${keyFile} 2>/dev/null || true`);
  const keyFileContents = await Promise.all(members.map(readKeyFile));
  const [key, conflictingKey] = new Set(keyFileContents.filter(Boolean));
  if (conflictingKey === undefined) return key ?? `${randomBytes(48).toString("hex")}\n`;
  const membersWithKey = (text?: string) => members.filter((_, index) => keyFileContents[index] === text).join(", ");
  throw new Refused(
    "cannot continue while the members have different key files",
    `one key on ${membersWithKey(key)}, and a different key on ${membersWithKey(conflictingKey)}`,
    `delete ${keyFile} on the members where it was changed. Then run \`pulumi up\` again to copy the key from the other members`,
  );
}
