import { dirname } from "node:path";
import { CommandFailed, errorMessage } from "../../../errors";
import type { Guest } from "../../../guest/guest";
import { parseKeyValues, sh } from "../../../guest/shell";
import type { CertificateAuthority } from "../../../document/inputs";
import { renderTemplate, requireSafeConfigValue } from "../../../member/template";
import type { RunContext } from "../../../member/runContext";
import { adminAndReplicaUsersPerCa, port } from "../settings/configuration";
import { parseClusterNodes, type Node } from "./nodes";
import type { Options } from "../options";

export type RedisContext = RunContext<Options>;
export type Reply = string | number | null | Reply[] | { error: string };
export type Command = (string | number)[];

/**
 * Returns the source of a small Python Redis client, which runs on a member's host and talks to the local server. The
 * client sends many commands from one process. It reads secrets from standard input, so that they never appear in its
 * arguments.
 */
export const renderPythonClient = (): string =>
  renderTemplate(dirname(__dirname), "redis.py", requireSafeConfigValue, {});

/**
 * Returns the administrator's user name and password for each certificate authority (CA). The password is derived from
 * the CA's key. During a CA rotation a server may not have the newest password yet, so the client tries them all.
 */
export const adminCredentials = (authority: CertificateAuthority): [name: string, password: string][] =>
  adminAndReplicaUsersPerCa(authority).map(({ administrator: { name, password } }) => [name, password]);

/** Runs read-only commands on a member's server as the administrator. Throws if it cannot connect or log in. */
export const runReadCommands = async (
  guest: Guest,
  authority: CertificateAuthority,
  commands: Command[],
): Promise<Reply[]> =>
  JSON.parse(
    await guest.probe(
      sh`python3 -c ${renderPythonClient()}`,
      JSON.stringify({ host: "127.0.0.1", logins: adminCredentials(authority), commands }),
    ),
  ) as Reply[];

/**
 * Runs commands that change a member's Redis server, and throws Redis's error if one fails. The host runs them only
 * while this run holds the lease that locks out concurrent runs.
 */
export async function runWriteCommands(
  guest: Guest,
  authority: CertificateAuthority,
  commands: Command[],
): Promise<Reply[]> {
  const replies = JSON.parse(
    await guest.run(
      sh`python3 -c ${renderPythonClient()}`,
      JSON.stringify({ host: "127.0.0.1", logins: adminCredentials(authority), commands }),
    ),
  ) as Reply[];
  replies.forEach((reply, index) => {
    if (isErrorReply(reply))
      throw new Error(`${commands[index]!.slice(0, 2).join(" ")} on ${guest.name}: ${reply.error}`);
  });
  return replies;
}

/** Runs the Redis command that a user passed to this package's `client` command, and formats the reply for printing. */
export async function runCliCommand({ authority }: RedisContext, guest: Guest, args: string[]): Promise<string> {
  const [reply] = await runWriteCommands(guest, authority, [args]);
  return typeof reply === "string" ? reply.trimEnd() : JSON.stringify(reply, null, 2);
}

/**
 * Returns whether a connection error is a wrong password or an untrusted certificate. Both mean that the server was set
 * up with a certificate authority that this run does not have.
 */
export const isCredentialMismatch = (why: string): boolean => /WRONGPASS|CERTIFICATE_VERIFY_FAILED/.test(why);

/** Returns whether an error means that the server is still loading data, from its disk or from its primary. */
export const isLoadingError = (why: string): boolean => why.startsWith("LOADING ");

export const isErrorReply = (reply: Reply | undefined): reply is { error: string } =>
  typeof reply === "object" && reply !== null && "error" in reply;

/** A server's parsed replies about itself and its cluster. */
export interface ServerView {
  id: string;
  nodes: Node[];
  cluster: Record<string, string | undefined>;
  info: Record<string, string | undefined>;
  /** The hashes of the client passwords that the server accepts. */
  passwords: string[];
}

const viewCommands: Command[] = [
  ["ACL", "GETUSER", "default"],
  ["CLUSTER", "MYID"],
  ["CLUSTER", "NODES"],
  ["CLUSTER", "INFO"],
  ["INFO", "replication"],
  ["INFO", "persistence"],
  ["INFO", "memory"],
];

/**
 * Asks a server about itself and its cluster. The result has these fields:
 *
 * - `said`: the parsed replies. Missing if the connection or any command failed.
 * - `why`: the error message, or "" on success.
 * - `info`: the `INFO` fields. A server that is still loading its data returns these too, and they show its progress.
 */
export async function queryServer(
  guest: Guest,
  authority: CertificateAuthority,
): Promise<{ said?: ServerView; info?: ServerView["info"]; why: string }> {
  let replies: Reply[];
  try {
    replies = await runReadCommands(guest, authority, viewCommands);
  } catch (error) {
    // The client's own error message is more useful than the failed command line.
    return { why: (error instanceof CommandFailed && error.stderr.trim().split("\n").at(-1)) || errorMessage(error) };
  }
  const failed = replies.find(isErrorReply);
  const info = parseInfo(
    replies
      .slice(4)
      .filter((reply) => !isErrorReply(reply))
      .join("\n"),
  );
  if (failed) return { info, why: failed.error };
  const [id = "", nodes = "", cluster = ""] = replies.slice(1).map(String);
  return {
    said: {
      id,
      nodes: parseClusterNodes(nodes),
      cluster: parseInfo(cluster),
      info,
      passwords: parsePasswordHashes(replies[0] as Reply[]),
    },
    info,
    why: "",
  };
}

/**
 * Returns the password hashes from an `ACL GETUSER` reply. The list is empty for a user that is disabled or needs no
 * password.
 */
function parsePasswordHashes(user: Reply[]): string[] {
  // The reply is a flat list that alternates field names and values.
  const valueOf = (name: string) => user[user.indexOf(name) + 1] as string[];
  return valueOf("flags").includes("on") ? valueOf("passwords") : [];
}

/** Parses lines such as `cluster_state:ok`. */
const parseInfo = (text: string): Record<string, string | undefined> =>
  parseKeyValues(text.replace(/\r/g, "").replace(/^([^:\n]+):/gm, "$1="));

export const memberAddress = ({ spec, leaving }: RedisContext, name: string): string =>
  [...spec.members, ...leaving].find((member) => member.name === name)!.address;
/** Returns the name of the member with this address, or undefined if there is none. */
export const memberNameAt = ({ spec, leaving }: RedisContext, address: string | undefined): string | undefined =>
  [...spec.members, ...leaving].find((member) => member.address === address)?.name;
export { port };
