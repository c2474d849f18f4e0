import type { Guest } from "../../guest/guest";
import type { MongoDb } from "./configuration";
import { primaryOf } from "./gates";
import { keyOf } from "./key";
import type { ActionHandler } from "./prepare";
import { roleOf } from "./roles";
import { asAdministrator, asOwnUser, attempt, letsIn, majority, ownUser, succeeded, tell } from "./shell";

/**
 * Returns whether a member is a config server. Users on the config servers are valid across the cluster, whereas a
 * shard's users apply only to direct connections to that shard.
 */
const isConfigServer = ({ name }: Guest): boolean => roleOf(name) === "config";

/** Returns whether the users of a replica set accept their desired passwords. */
export async function isSecured({ passwords }: MongoDb, primary: Guest): Promise<boolean> {
  if (isConfigServer(primary) && !(await letsIn(primary, asOwnUser))) return false;
  return letsIn(primary, asAdministrator(passwords[0]));
}

/** Creates the users of a replica set, or updates their passwords if they already exist. */
export async function makeUsers(cluster: MongoDb, primary: Guest): Promise<void> {
  if (isConfigServer(primary)) await createOrUpdateUser(primary, ownUser, (await keyOf(cluster)).trim());
  await createOrUpdateUser(primary, "admin", cluster.passwords[0]);
}

async function createOrUpdateUser(primary: Guest, name: string, password: string): Promise<void> {
  const account = { pwd: password, roles: ["root"], ...majority };
  const create = { createUser: name, ...account };
  const reply = await attempt(primary, create);
  if (reply.errmsg?.includes("already exists")) await tell(primary, { updateUser: name, ...account });
  else succeeded(primary, create, reply);
}

export const secure: ActionHandler = async (cluster, { name }) =>
  makeUsers(cluster, (await primaryOf(cluster, name)).guest);
