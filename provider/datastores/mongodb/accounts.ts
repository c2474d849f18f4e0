import type { Guest } from "../../guest/guest";
import { setMajorityDefaults } from "./concerns";
import type { MongoDbContext } from "./configuration";
import { waitForPrimary } from "./healthChecks";
import { getOrCreateSharedKey } from "./keyFile";
import type { ActionHandler } from "./prepare";
import { roleOf } from "./roles";
import {
  administratorCredentials,
  providerCredentials,
  runCommandAllowingFailure,
  serverAcceptsLogin,
  majorityWriteConcern,
  providerUserName,
  requireCommandSuccess,
  runCommand,
} from "./mongosh";

/**
 * Returns whether a member is a config server. This matters for logins: users created on the config servers work across
 * the cluster, but users created on a shard work only for direct connections to that shard.
 */
const isConfigServer = ({ name }: Guest): boolean => roleOf(name) === "config";

/**
 * Returns whether the users of a replica set can log in to its primary with the desired passwords. Every set has the
 * `admin` user. The config servers also have the `datastores` user, with which the provider logs in to routers.
 */
export async function hasDesiredPasswords({ passwords }: MongoDbContext, primary: Guest): Promise<boolean> {
  if (isConfigServer(primary) && !(await serverAcceptsLogin(primary, providerCredentials))) return false;
  return serverAcceptsLogin(primary, administratorCredentials(passwords[0]));
}

/** Creates the users of a replica set, or updates their passwords if they already exist. */
export async function createOrUpdateUsers(cluster: MongoDbContext, primary: Guest): Promise<void> {
  // This comes first, so that no client can log in before it is done.
  if (roleOf(primary.name) === "replica") await setMajorityDefaults(primary);
  if (isConfigServer(primary))
    await createOrUpdateUser(primary, providerUserName, (await getOrCreateSharedKey(cluster)).trim());
  await createOrUpdateUser(primary, "admin", cluster.passwords[0]);
}

async function createOrUpdateUser(primary: Guest, name: string, password: string): Promise<void> {
  const account = { pwd: password, roles: ["root"], ...majorityWriteConcern };
  const create = { createUser: name, ...account };
  const reply = await runCommandAllowingFailure(primary, create);
  if (reply.errmsg?.includes("already exists")) await runCommand(primary, { updateUser: name, ...account });
  else requireCommandSuccess(primary, create, reply);
}

export const updateUserPasswords: ActionHandler = async (cluster, { name }) =>
  createOrUpdateUsers(cluster, (await waitForPrimary(cluster, name)).guest);
