import { CommandFailed, isConnectionLost } from "../../errors";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { memberHasDataVolume } from "./roles";
import { renderRequestLoopScript, type Login } from "./mongoshScripts";

/** A MongoDB database command in Extended JSON. `$db` is the database to run it on, and defaults to `admin`. */
export type Command = Record<string, unknown> & { $db?: string };

/** The fields that every command reply has. */
export interface CommandReply {
  ok: number;
  codeName?: string;
  errmsg?: string;
}

/** The reply to a `find` or an `aggregate`. */
export interface CursorReply<Document> extends CommandReply {
  cursor?: { firstBatch: Document[] };
}

/**
 * How long to wait for MongoDB to answer, in seconds.
 *
 * - `probe` is for read-only commands. It must be below 60, because `Guest.probe` itself times out after 60 seconds.
 * - `run` is for commands that change something.
 */
const timeoutSeconds = { probe: 50, run: 150 };

/**
 * The shell code to put before a mongosh command. It does two things:
 *
 * - It sets a temporary home directory, so that mongosh leaves no log or history.
 * - It passes standard input through a pipe. Our mongosh scripts open `/dev/stdin`, which fails if that is a socket.
 */
export const mongoshShellPrefix = `home=$(mktemp -d); trap 'rm -rf "$home"' EXIT; exec < <(cat 2>&-); HOME=$home`;

/** Shell code that raises mongosh's CPU priority above MongoDB's, so that mongosh starts in time on a busy host. */
const raisePriority = "renice --priority -10 $$ >/dev/null 2>&1 || true;";

/** The name of the user that the provider creates for itself on the config servers. */
export const providerUserName = "datastores";
export const providerCredentials: Login = { user: providerUserName, source: "admin" };

/** Returns the credentials of the `admin` user, which is the account for human administrators. */
export const administratorCredentials = (password: string): Login => ({ user: "admin", password, source: "admin" });

/**
 * Returns the credentials with which the provider logs in to a member.
 *
 * - On mongod: MongoDB's internal `__system` user. It needs only the key file, so it works whatever other users exist.
 * - On mongos: the `datastores` user that the provider creates, because routers do not accept `__system`.
 */
export const providerLoginFor = (member: string): Login =>
  memberHasDataVolume(member) ? { user: "__system", source: "local" } : providerCredentials;

/** A request to the mongosh process on a member: the credentials and the commands to run. Sent as one JSON line. */
export interface MongoshRequest {
  login?: Login;
  commands: Command[];
  /**
   * Reconnects and logs in again before the commands run. Set this to test a password, because an open connection stays
   * authenticated even after the password has changed.
   */
  anew?: true;
}

/**
 * Sends a request to mongosh and returns the raw output. Starting mongosh takes a second, so all read-only requests to
 * a member share one mongosh process.
 */
async function runMongosh(guest: Guest, mode: "probe" | "run", request: MongoshRequest): Promise<string> {
  const shell = sh`mongosh --quiet --norc --nodb --eval ${renderRequestLoopScript(guest.name)}`;
  const line = `${JSON.stringify({ ...request, milliseconds: timeoutSeconds[mode] * 1000 })}\n`;
  if (mode === "run")
    return guest.run(
      `${raisePriority} ${mongoshShellPrefix} timeout ${timeoutSeconds.run} ${shell} 2>&1 || true`,
      line,
    );
  return guest.probe(`${raisePriority} ${mongoshShellPrefix} ${shell}`, line, { keep: true }).catch((error) => {
    if (!(error instanceof CommandFailed) || isConnectionLost(error)) throw error;
    return error.stderr;
  });
}

/** Logs in with mongosh and sends commands. If the login fails, every reply holds that error. */
async function sendRequest(guest: Guest, mode: "probe" | "run", request: MongoshRequest): Promise<CommandReply[]> {
  const text = await runMongosh(guest, mode, request);
  const lines = text.split("\n").filter(Boolean);
  const answer = lines.find((line) => line.startsWith("[{"));
  const replies = answer ? (JSON.parse(answer) as CommandReply[]) : [];
  const unanswered = {
    ok: 0,
    errmsg: replies.at(-1)?.errmsg ?? lines[0] ?? `no answer within ${timeoutSeconds[mode]} s`,
  };
  return request.commands.map((_, index) => replies[index] ?? unanswered);
}

/** Sends read-only commands to a member's server, and returns their replies. */
export async function runReadCommands<Replies extends CommandReply[]>(
  guest: Guest,
  ...commands: Command[]
): Promise<Replies> {
  return (await sendRequest(guest, "probe", { login: providerLoginFor(guest.name), commands })) as Replies;
}

/** Sends one read-only command, and returns its reply. Throws if the command fails. */
export const readOrThrow = async <Reply extends CommandReply>(guest: Guest, command: Command): Promise<Reply> =>
  requireCommandSuccess(guest, command, (await runReadCommands<[Reply]>(guest, command))[0]);

/** Runs a MongoDB command that changes something. Returns the reply, even if the server rejects the command. */
export async function runCommandAllowingFailure<Answer extends CommandReply>(
  guest: Guest,
  command: Command,
): Promise<Answer> {
  return (await sendRequest(guest, "run", { login: providerLoginFor(guest.name), commands: [command] }))[0] as Answer;
}

/** Runs a MongoDB command that changes something. Throws if the command fails. */
export async function runCommand(guest: Guest, command: Command): Promise<void> {
  requireCommandSuccess(guest, command, await runCommandAllowingFailure(guest, command));
}

/**
 * Returns the reply if its command succeeded, and throws otherwise. The error omits the command's values, because they
 * may include a password.
 */
export function requireCommandSuccess<Answer extends CommandReply>(
  guest: Guest,
  command: Command,
  reply: Answer,
): Answer {
  const { writeErrors = [], writeConcernError } = reply as {
    writeErrors?: CommandReply[];
    writeConcernError?: CommandReply;
  };
  const failure = reply.ok === 1 ? (writeErrors[0] ?? writeConcernError) : reply;
  if (!failure) return reply;
  throw new Error(
    `MongoDB command ${Object.keys(command)[0]} failed on ${guest.name}: ${failure.errmsg}. Fix the cause, then run \`pulumi up\` again`,
    { cause: { codeName: failure.codeName, errmsg: failure.errmsg } },
  );
}

const ping = { ping: 1 };

/** Pings a server without authenticating, and returns its reply. */
export const pingWithoutLogin = async (guest: Guest): Promise<CommandReply> =>
  (await sendRequest(guest, "probe", { commands: [ping] }))[0]!;

/** Returns whether a server accepts these credentials. Throws on any error other than failed authentication. */
export async function serverAcceptsLogin(guest: Guest, login: Login): Promise<boolean> {
  const reply = (await sendRequest(guest, "probe", { login, commands: [ping], anew: true }))[0]!;
  return !reply.errmsg?.includes("Authentication failed") && requireCommandSuccess(guest, ping, reply).ok === 1;
}

/** The command option that makes a write wait until a majority of the members has it. */
export const majorityWriteConcern = { writeConcern: { w: "majority", wtimeout: 60_000 } };

/** Returns a `find` command that reads all matching documents of a small collection from the server's local data. */
export const buildFindCommand = (namespace: string, filter: object = {}): Command => {
  const [$db, collection] = namespace.split(".");
  return { find: collection, $db, filter, batchSize: 10_000, readConcern: { level: "local" } };
};
