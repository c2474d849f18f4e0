import { Refused } from "../errors";
import { installUnit } from "../guest/apt";
import type { Guest } from "../guest/guest";
import { sh } from "../guest/shell";
import { isUnitDown, readLastJournalLines, readUnitState } from "../guest/unit";
import { waitUntil } from "../waiting";
import { agentCommand } from "./program";
import { sha256 } from "./settings";

export const runtimeFolder = "/run/datastores/backup";
const jobUnit = "datastores-backup-job.service";
/** The agent ends a job that is stuck for 15 minutes, and says why. This limit applies if the agent itself is stuck. */
export const stallSeconds = 1200;

/** The agent's answer to a command. */
type Answer<Result> =
  { result: Result } | { refusal: [rule: string, seen: string, remedy: string] } | { error: string; isStore: boolean };

function resultOf<Result>(text: string, guest: Guest, argument: string): Result {
  const answer = JSON.parse(text) as Answer<Result>;
  if ("result" in answer) return answer.result;
  if ("refusal" in answer) throw new Refused(...answer.refusal);
  if (!answer.isStore) throw new Error(answer.error);
  throw new Error(
    `cannot use the backup store: ${answer.error}. Check ${argument}, and that ${guest.name} can reach the store`,
  );
}

/** Runs a short command of the agent, such as `report`. It needs no lease, and changes nothing on the member. */
export const askAgent = async <Result>(guest: Guest, command: string, input: object = {}): Promise<Result> =>
  resultOf(await guest.probe(`${agentCommand} ${command}`, JSON.stringify(input)), guest, "backup.to");

/** A command of the agent that may take hours. */
export interface Job {
  command: "open" | "find" | "restore";
  /** It may contain secrets. */
  input: object;
  /** Completes the phrase "waiting for …". */
  description: string;
}

/**
 * Starts a job in a systemd unit, so that it survives a dropped connection and a killed run. It begins after any
 * installation of packages. If the same job is already running, this function does nothing.
 *
 * With `keepsResult`, a job that has succeeded and whose result is still unread is not repeated either.
 */
export async function startJob(guest: Guest, { command, input }: Job, keepsResult = false): Promise<void> {
  const text = JSON.stringify({ command, input });
  await guest.run(
    sh`umask 077; install -d -m 711 ${runtimeFolder}; cd ${runtimeFolder}
read -r id
if [ "$(cat job-id 2>/dev/null)" = "$id" ]; then
  [ "$(systemctl show -P ActiveState ${jobUnit})" != activating ] || exit 0
  ! ${String(keepsResult)} || ! grep -qs '^{"result"' job-result.json || exit 0
fi
systemctl stop ${jobUnit} 2>/dev/null || true
rm -f job-result.json job-progress.json; cat >job.json; echo "$id" >job-id
systemd-run --quiet --collect --no-block --unit=${jobUnit} --service-type=oneshot -p After=${installUnit}.service -p KillMode=mixed -p OOMPolicy=continue -p LimitNOFILE=524288 ${agentCommand.split(" ")} job`,
    `${sha256(text)}\n${text}`,
  );
}

/** Stops any job, and deletes its input and its result, which may contain secrets. */
export const discardJobScript = sh`systemctl stop ${jobUnit} 2>/dev/null || true
rm -f ${runtimeFolder}/job.json ${runtimeFolder}/job-result.json`;

/** Starts a job as `startJob` does, and waits for its result. */
export async function runJob<Result>(guest: Guest, job: Job, keepsResult = false): Promise<Result> {
  const { command, description } = job;
  await startJob(guest, job, keepsResult);
  const progress = async () => ({
    "MiB read and written": Number(await guest.probe(sh`cat ${runtimeFolder}/job-progress.json 2>/dev/null || echo 0`)),
  });
  await waitUntil(
    description,
    { seconds: stallSeconds, log: guest.log, progress },
    async () => isUnitDown(await readUnitState(guest, jobUnit)) || "running",
  );
  const answer = await guest.run(
    sh`cd ${runtimeFolder}; cat job-result.json 2>/dev/null || true; rm -rf job-result.json job.json`,
  );
  if (answer === "")
    throw new Error(
      `the backup agent ended without a result; ${await readLastJournalLines(guest, jobUnit)}. Run \`pulumi up\` again`,
    );
  return resultOf(answer, guest, command === "open" ? "backup.to" : "restoreFrom.to");
}
