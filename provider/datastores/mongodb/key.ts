import { randomBytes } from "node:crypto";
import { Refused } from "../../errors";
import { sh } from "../../guest/shell";
import { allMemberNames } from "../../member/runContext";
import { keyFile, type MongoDb } from "./configuration";

const keys = new WeakMap<MongoDb["spec"], Promise<string>>();

/**
 * The secret by which members log in to each other: the one that they have, or a new one where none has any. All members
 * of one run get the same answer. It is kept on the members alone, for no data depend on it.
 */
export function keyOf(cluster: MongoDb): Promise<string> {
  const key = keys.get(cluster.spec) ?? presentOrNew(cluster);
  keys.set(cluster.spec, key);
  return key;
}

async function presentOrNew(cluster: MongoDb): Promise<string> {
  const members = allMemberNames(cluster).filter((name) => !cluster.spec.forget?.includes(name));
  const read = async (name: string) => (await cluster.guest(name)).probe(sh`cat ${keyFile} 2>/dev/null || true`);
  const texts = await Promise.all(members.map(read));
  const [key, other] = new Set(texts.filter(Boolean));
  if (other === undefined) return key ?? `${randomBytes(48).toString("hex")}\n`;
  const having = (text?: string) => members.filter((_, index) => texts[index] === text).join(", ");
  throw new Refused(
    "all members have the same key file",
    `${having(key)} have one, and ${having(other)} another`,
    `delete ${keyFile} where it was changed, and run \`pulumi up\` again: it copies that of the others`,
  );
}
