import type { Guest } from "../../guest/guest";
import { authorityFile, keyFile } from "./configuration";
import { ports } from "./machine";
import { hasVolume, roleOf } from "./roles";

/** A command as MongoDB's manual has it, in extended JSON. `$db` is its database, by default `admin`. */
export type Command = Record<string, unknown> & { $db?: string };

/** What every reply has. */
export interface Reply {
  ok: number;
  codeName?: string;
  errmsg?: string;
}

/** The reply to a `find` or an `aggregate`. */
export interface Found<Document> extends Reply {
  cursor?: { firstBatch: Document[] };
}

/** Seconds after which a server that hangs is not waited for. A look at a guest ends after 60. */
const patience = { look: 50, run: 150 };

/** The shell, which leaves no log and no history. It opens its input by name, which takes a pipe. */
export const mongosh = `set -o pipefail; home=$(mktemp -d); trap 'rm -rf "$home"' EXIT; cat | HOME=$home`;

/** A script's line that connects `db` to the server of this guest. `login` is an expression for `user:password`. */
function connection(member: string, login?: string, source = "admin"): string {
  const options = `directConnection=true&tls=true&tlsCAFile=${authorityFile}&serverSelectionTimeoutMS=20000`;
  const place = `127.0.0.1:${ports[roleOf(member)]}/?${options}`;
  const url = login ? `"mongodb://" + ${login} + "@${place}&authSource=${source}"` : `"mongodb://${place}"`;
  return `db = new Mongo(${url}).getDB("admin");`;
}

/** The provider's own user on the config servers. Its password is what the key file has. */
export const ownUser = "datastores";

const withKey = (user: string): string => `"${user}:" + fs.readFileSync("${keyFile}", "utf8").trim()`;

/** A script's line that logs in as the provider's own user. */
export const asOwnUser = (member: string): string => connection(member, withKey(ownUser));

/**
 * Logs in as members do to each other: that works before there is any user, and whatever people did to users. A router
 * lets nobody in that way.
 */
const asProvider = (member: string): string =>
  hasVolume(member) ? connection(member, withKey("__system"), "local") : asOwnUser(member);

/** A script's line that logs in as the administrator of people. */
export const asAdministrator = (member: string, password: string): string =>
  connection(member, JSON.stringify(`admin:${encodeURIComponent(password)}`));

/** A script that prints the reply to each command on a line. */
const scriptOf = (login: string, commands: Command[]): string => `${login}
for (const { $db, ...command } of EJSON.parse(${JSON.stringify(JSON.stringify(commands))})) {
  try { print(EJSON.stringify(db.getSiblingDB($db ?? "admin").runCommand(command))); }
  catch (error) { print(JSON.stringify({ ok: 0, codeName: error.codeName, errmsg: error.message })); }
}
`;

/** Has the shell log in and send commands. If it cannot log in, each reply says why. */
async function send(guest: Guest, way: "look" | "run", login: string, commands: Command[]): Promise<Reply[]> {
  const shell = `${mongosh} timeout ${patience[way]} mongosh --quiet --norc --nodb --file /dev/stdin 2>&1 || true`;
  const lines = (await guest[way](shell, scriptOf(login, commands))).split("\n").filter(Boolean);
  const replies = lines.filter((line) => line.startsWith("{")).map((line) => JSON.parse(line) as Reply);
  const errmsg = lines.find((line) => !line.startsWith("{")) ?? `no answer within ${patience[way]} s`;
  return commands.map((_, index) => replies[index] ?? { ok: 0, errmsg });
}

/** The replies of a member's server to commands that change nothing. Ask for all at once: a shell starts in a second. */
export async function ask<Replies extends Reply[]>(guest: Guest, ...commands: Command[]): Promise<Replies> {
  return (await send(guest, "look", asProvider(guest.name), commands)) as Replies;
}

/** The reply to a command that changes something, also if the server refuses it. */
export async function attempt<Answer extends Reply>(guest: Guest, command: Command): Promise<Answer> {
  return (await send(guest, "run", asProvider(guest.name), [command]))[0] as Answer;
}

/** Has a server do a command. Throws if it does not. */
export async function tell(guest: Guest, command: Command): Promise<void> {
  succeeded(guest, command, await attempt(guest, command));
}

/** The reply to a command that worked. Throws of another, without the command's values: a password may be among them. */
export function succeeded<Answer extends Reply>(guest: Guest, command: Command, reply: Answer): Answer {
  const { writeErrors = [], writeConcernError } = reply as { writeErrors?: Reply[]; writeConcernError?: Reply };
  const failure = reply.ok === 1 ? (writeErrors[0] ?? writeConcernError) : reply;
  if (!failure) return reply;
  throw new Error(
    `MongoDB on ${guest.name} answered ${Object.keys(command)[0]} with: ${failure.errmsg}. Run \`pulumi up\` again once that is mended`,
  );
}

const ping = { ping: 1 };

const pingAfter = async (guest: Guest, login: string): Promise<Reply> => (await send(guest, "look", login, [ping]))[0]!;

/** What a server answers to somebody who does not log in. */
export const knock = (guest: Guest): Promise<Reply> => pingAfter(guest, connection(guest.name));

/** Whether a server accepts a login. Throws where it does not say. */
export async function letsIn(guest: Guest, login: string): Promise<boolean> {
  const reply = await pingAfter(guest, login);
  return !reply.errmsg?.includes("Authentication failed") && succeeded(guest, ping, reply).ok === 1;
}

/** Has a write wait until most members have it. */
export const majority = { writeConcern: { w: "majority", wtimeout: 60_000 } };

/** A command that reads all documents of a small collection which fit a filter, as this server has them. */
export const find = (namespace: string, filter: object = {}): Command => {
  const [$db, collection] = namespace.split(".");
  return { find: collection, $db, filter, batchSize: 10_000, readConcern: { level: "local" } };
};
