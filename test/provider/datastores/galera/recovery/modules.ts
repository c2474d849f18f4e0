import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import execa from "execa";
import { renderRecoveryAgentFiles } from "../../../../../provider/datastores/galera/recovery/agent";
import type { GaleraGuest } from "../../../../../provider/datastores/galera/guest";
import { mariadb } from "../../../../../provider/datastores/galera/vendors/vendor";

/** The recovery agent's Python modules, exactly as a member gets them, in a temporary folder. */
export class Modules {
  readonly folder = mkdtempSync(join(tmpdir(), "recovery-"));

  /** `edit` changes their text, to show that a test notices a defect. */
  constructor(edit = (text: string): string => text) {
    for (const { path, text } of renderRecoveryAgentFiles({ vendor: mariadb } as GaleraGuest, { name: "db-1" }))
      if (path.endsWith(".py")) writeFileSync(join(this.folder, basename(path)), edit(text));
  }

  start(args: string[], options: execa.Options = {}): execa.ExecaChildProcess {
    return execa("python3", ["-B", ...args], { env: { PYTHONPATH: this.folder }, ...options });
  }

  /** Runs Python code that finds `input` in the variable `given`, and returns the value of its variable `result`. */
  async evaluate<T>(code: string, input: unknown = null): Promise<T> {
    const program = `import json, sys\ngiven = json.load(sys.stdin)\n${code}\nprint(json.dumps(result))`;
    return JSON.parse((await this.start(["-c", program], { input: JSON.stringify(input) })).stdout) as T;
  }

  remove(): void {
    rmSync(this.folder, { recursive: true });
  }
}

/** The modules for the tests of one suite. */
export function modulesOfSuite(): () => Modules {
  let modules: Modules;
  before(() => (modules = new Modules()));
  after(() => modules.remove());
  return () => modules;
}
