import { CommandFailed, isConnectionLost } from "../../errors";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { hasVolume } from "./roles";
import { answering, type Login } from "./scripts";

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
const waitOptions = { probe: 50, run: 150 };

/** The words before the shell, by which it leaves no log and no history. It opens its input by name, which takes a pipe. */
export const mongosh = `home=$(mktemp -d); trap 'rm -rf "$home"' EXIT; exec < <(cat 2>&-); HOME=$home`;

/** Gives the shell a higher CPU priority than the server, so that it starts in time on a busy member. */
const raisePriority = "renice --priority -10 $$ >/dev/null 2>&1 || true;";

/** The provider's own user on the config servers. */
export const ownUser = "datastores";
export const asOwnUser: Login = { user: ownUser, source: "admin" };

/** The administrator of people. */
export const asAdministrator = (password: string): Login => ({ user: "admin", password, source: "admin" });

/**
 * Logs in as members do to each other: that works before there is any user, and whatever people did to users. A router
 * lets nobody in that way.
 */
const asProvider = (member: string): Login => (hasVolume(member) ? { user: "__system", source: "local" } : asOwnUser);

/** A line of input for `answering`. */
export interface Request {
  login?: Login;
  commands: Command[];
  /** Logs in once more: a connection stays open when its password changes. */
  anew?: true;
}

/** What the shell prints of a request. A shell needs a second to start, so one is kept for all looks of a run. */
async function printed(guest: Guest, way: "probe" | "run", request: Request): Promise<string> {
  const shell = sh`mongosh --quiet --norc --nodb --eval ${answering(guest.name)}`;
  const line = `${JSON.stringify({ ...request, milliseconds: waitOptions[way] * 1000 })}\n`;
  if (way === "run")
    return guest.run(`${raisePriority} ${mongosh} timeout ${waitOptions.run} ${shell} 2>&1 || true`, line);
  return guest.probe(`${raisePriority} ${mongosh} ${shell}`, line, { keep: true }).catch((error) => {
    if (!(error instanceof CommandFailed) || isConnectionLost(error)) throw error;
    return error.stderr;
  });
}

/** Has the shell log in and send commands. If it cannot log in, each reply says why. */
async function send(guest: Guest, way: "probe" | "run", request: Request): Promise<Reply[]> {
  const text = await printed(guest, way, request);
  const lines = text.split("\n").filter(Boolean);
  const answer = lines.find((line) => line.startsWith("[{"));
  const replies = answer ? (JSON.parse(answer) as Reply[]) : [];
  const unanswered = { ok: 0, errmsg: replies.at(-1)?.errmsg ?? lines[0] ?? `no answer within ${waitOptions[way]} s` };
  return request.commands.map((_, index) => replies[index] ?? unanswered);
}

/** The replies of a member's server to commands that change nothing. */
export async function ask<Replies extends Reply[]>(guest: Guest, ...commands: Command[]): Promise<Replies> {
  return (await send(guest, "probe", { login: asProvider(guest.name), commands })) as Replies;
}

/** The reply to a command that changes something, also if the server refuses it. */
export async function attempt<Answer extends Reply>(guest: Guest, command: Command): Promise<Answer> {
  return (await send(guest, "run", { login: asProvider(guest.name), commands: [command] }))[0] as Answer;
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

/** What a server answers to somebody who does not log in. */
export const knock = async (guest: Guest): Promise<Reply> => (await send(guest, "probe", { commands: [ping] }))[0]!;

/** Whether a server accepts a login. Throws where it does not say. */
export async function letsIn(guest: Guest, login: Login): Promise<boolean> {
  const reply = (await send(guest, "probe", { login, commands: [ping], anew: true }))[0]!;
  return !reply.errmsg?.includes("Authentication failed") && succeeded(guest, ping, reply).ok === 1;
}

/** Has a write wait until most members have it. */
export const majority = { writeConcern: { w: "majority", wtimeout: 60_000 } };

/** A command that reads all documents of a small collection which fit a filter, as this server has them. */
export const find = (namespace: string, filter: object = {}): Command => {
  const [$db, collection] = namespace.split(".");
  return { find: collection, $db, filter, batchSize: 10_000, readConcern: { level: "local" } };
};
