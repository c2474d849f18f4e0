import { request } from "node:http";
import { type Container, containerPathOnHost, runShell, supervisorSocket } from "./container";

/** A daemon's status as reported by supervisord. */
export interface DaemonStatus {
  name: string;
  running: boolean;
  description: string;
}

/** Asks the supervisor to start a daemon, without waiting. Does nothing if the daemon is already running. */
export async function startDaemon(container: Container, name: string): Promise<void> {
  const response = await callSupervisor(container, "startProcess", `<string>${name}</string>`, "<boolean>0</boolean>");
  const fault = /<name>faultString<\/name>\s*<value><string>(.*?)<\/string>/s.exec(response)?.[1];
  if (fault && !fault.startsWith("ALREADY_STARTED")) throw new Error(`the supervisor cannot start ${name}: ${fault}`);
}

export async function stopDaemon(container: Container, name: string): Promise<void> {
  await runShell(container, `supervisorctl stop ${name}`);
}

export async function listDaemonStatuses(container: Container): Promise<DaemonStatus[]> {
  // Exit status 3 only means that a daemon is down, so it is not an error.
  const lines = (await runShell(container, "supervisorctl status || [ $? = 3 ]")).split("\n");
  return lines.map((line) => {
    const [name = "", state = "", ...details] = line.split(/\s+/);
    return { name, running: state === "RUNNING", description: `${state.toLowerCase()} ${details.join(" ")}`.trim() };
  });
}

/** Makes an XML-RPC call directly, because each run of supervisorctl costs a third of a second of CPU time. */
function callSupervisor(container: Container, method: string, ...values: string[]): Promise<string> {
  const params = values.map((value) => `<param><value>${value}</value></param>`).join("");
  const body = `<?xml version="1.0"?><methodCall><methodName>supervisor.${method}</methodName><params>${params}</params></methodCall>`;
  return new Promise((resolve, reject) => {
    const socketPath = containerPathOnHost(container, supervisorSocket);
    const sent = request(
      { socketPath, path: "/RPC2", method: "POST", headers: { "Content-Type": "text/xml" } },
      (response) => {
        let text = "";
        response.setEncoding("utf8").on("data", (part: string) => (text += part));
        response.on("end", () => resolve(text)).on("error", reject);
      },
    );
    sent.on("error", reject).end(body);
  });
}
