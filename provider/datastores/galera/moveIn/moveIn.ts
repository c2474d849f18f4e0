import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { MoveSource } from "../../../document/moveSource";
import { Refused } from "../../../errors";
import { writeFiles } from "../../../guest/files";
import type { Guest } from "../../../guest/guest";
import { installPackages } from "../../../guest/packages";
import { sh } from "../../../guest/shell";
import { mountPoint } from "../../../guest/volume";
import type { MoveIn, MoveState } from "../../datastore";
import type { Options } from "../options";

const programFolder = "/usr/local/lib/datastores/move-in";

async function installProgram(guest: Guest): Promise<void> {
  await installPackages(guest, ["python3-pymysql"]);
  const names = readdirSync(__dirname).filter((name) => name.endsWith(".py"));
  await writeFiles(
    guest,
    Object.fromEntries(names.map((name) => [`${programFolder}/${name}`, readFileSync(join(__dirname, name), "utf8")])),
  );
}

interface Answer {
  result?: MoveState;
  refusal?: [rule: string, observed: string, remedy: string];
  error?: string;
}

async function ask(
  guest: Guest,
  mode: "probe" | "run",
  command: string,
  input: MoveSource | object,
): Promise<MoveState> {
  const output = await guest[mode](sh`python3 -B ${programFolder}/main.py ${command}`, JSON.stringify(input));
  const { result, refusal, error } = JSON.parse(output) as Answer;
  if (refusal) throw new Refused(...refusal);
  if (!result) throw new Error(`${guest.name}: ${error}`);
  return result;
}

export const moveIn: MoveIn<Options> = {
  isUnderWay: async (guest) => (await guest.probe(sh`[ ! -e ${mountPoint}/.move-in/state.json ] || echo yes`)) !== "",
  status: (guest) => ask(guest, "probe", "status", {}),
  async run({ spec }, guest, command, source) {
    if (spec.options.vendor !== "mariadb")
      throw new Refused(
        "cannot replicate into Percona XtraDB Cluster",
        "only MariaDB clusters support it",
        "load a dump with `client`",
      );
    await installProgram(guest);
    return ask(guest, "run", command, source ?? {});
  },
};
