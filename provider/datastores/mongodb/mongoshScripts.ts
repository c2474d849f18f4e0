import { caCertificateFile, keyFile } from "./configuration";
import { portsByRole } from "./requirements";
import { roleOf } from "./roles";

/** MongoDB credentials. `password` defaults to the key file's content. `source` is the authentication database. */
export interface Login {
  user: string;
  password?: string;
  source: string;
}

/** Returns the source of a mongosh function that connects to the member's local server. */
const connectFunctionSource = (member: string): string => `function connectAs(login, milliseconds) {
  const { user, password = fs.readFileSync("${keyFile}", "utf8").trim(), source } = login ?? { password: "" };
  const [before, after] = login ? [encodeURIComponent(user) + ":" + encodeURIComponent(password) + "@", "&authSource=" + source] : ["", ""];
  const options = "directConnection=true&serverMonitoringMode=poll&tls=true&tlsCAFile=${caCertificateFile}&serverSelectionTimeoutMS=20000&socketTimeoutMS=";
  return new Mongo("mongodb://" + before + "127.0.0.1:${portsByRole[roleOf(member)]}/?" + options + milliseconds + after);
}`;

/**
 * Returns a mongosh script that logs in to the member's local server and assigns the connection to `db`. The connection
 * has no socket timeout.
 */
export const renderLoginScript = (member: string, login: Login): string =>
  `${connectFunctionSource(member)}\ndb = connectAs(${JSON.stringify(login)}, 0).getDB("admin");`;

/**
 * JavaScript for mongosh that reads requests from standard input, one per line. For each request, it runs the commands
 * and prints their replies on one line.
 */
const requestLoopSource = `const input = fs.openSync("/dev/stdin", "r"), buffer = Buffer.alloc(65536), open = new Map();
function nextLine() {
  let line = Buffer.alloc(0);
  while (line.at(-1) !== 10) {
    const length = fs.readSync(input, buffer);
    if (length === 0) return undefined;
    line = Buffer.concat([line, buffer.subarray(0, length)]);
  }
  return line.toString();
}
const failure = (error) => ({ ok: 0, codeName: error.codeName, errmsg: error.message });
async function repliesTo(request) {
  const key = JSON.stringify(request.login), wasOpen = open.has(key), replies = [];
  try {
    if (!wasOpen) open.set(key, await connectAs(request.login, request.milliseconds));
    for (const { $db = "admin", ...command } of request.commands) {
      try { replies.push(await open.get(key).getDB($db).runCommand(command)); }
      catch (error) { if (error.codeName === undefined) throw error; replies.push(failure(error)); }
    }
  } catch (error) {
    await close(key);
    // The server may have restarted since the last request.
    return wasOpen && !/timed out/.test(error.message) ? repliesTo(request) : [...replies, failure(error)];
  }
  return replies;
}
async function close(key) {
  try { await open.get(key)?.close(); } catch {}
  open.delete(key);
}
for (let line = nextLine(); line; line = nextLine()) {
  const request = EJSON.parse(line);
  // Reading blocks the event loop. Let the driver notice a connection that was closed meanwhile, or it would hang on it.
  await new Promise((resolve) => setTimeout(resolve, 10));
  if (request.anew) await close(JSON.stringify(request.login));
  await print(EJSON.stringify(await repliesTo(request)));
}`;

/**
 * Returns a mongosh script that reads requests from standard input and prints one line of replies for each. If the
 * connection fails, the script skips the request's remaining commands and appends the error to the replies.
 *
 * The script is wrapped in `Function(...)` so that mongosh does not transpile it, which would take a second.
 */
export function renderRequestLoopScript(member: string): string {
  const body = `return (async () => { ${connectFunctionSource(member)}\n${requestLoopSource} })()`;
  return `Function(${JSON.stringify(body)})()`;
}
