import { deepEqual, equal, rejects } from "node:assert/strict";
import { once } from "node:events";
import { join } from "node:path";
import { acquireLeases } from "../../../../../provider/guest/lease";
import { Box, needsRoot } from "../../../guest/box";
import { modulesOfSuite } from "./modules";

describe("Galera's recovery agent beside a run's lease", () => {
  before(needsRoot);
  const modules = modulesOfSuite();
  let box: Box;
  beforeEach(() => (box = new Box()));
  afterEach(() => box.end());

  const folder = () => join(box.folder, "run/datastores");
  const mayAct = () =>
    modules().evaluate<boolean>("import lease\nwith lease.without_runs(given) as result: pass", folder());

  it("does not act while a run holds the lease, and acts once the run has released it", async () => {
    const held = await acquireLeases([box.guest("run-1")], "run-1", "a test");
    try {
      equal(await mayAct(), false);
      equal(box.held[0], "run-1");
    } finally {
      await held.release();
    }
    equal(await mayAct(), true);
  });

  it("ends an expired lease before it acts, so that the suspended run's next command is refused", async () => {
    box.hold("run-1", -1);
    await box.guest("run-1").run("true");
    equal(await mayAct(), true);
    await rejects(box.guest("run-1").run("true"), /no longer holds the lease/);
  });

  it("does not act while a command of a dead run is still running", async () => {
    box.hold("run-1", -1);
    const check = `cd ${modules().folder}; python3 -B -c 'import lease\nwith lease.without_runs("/run/datastores") as free: print(free)'`;
    equal(await box.guest("run-1").run(check), "False\n");
  });

  it("keeps a run from taking the lease until its action has ended", async () => {
    const program = "import lease, sys\nwith lease.without_runs(sys.argv[1]): print(flush=True); sys.stdin.read()";
    const agent = modules().start(["-c", program, folder()]);
    await once(agent.stdout!, "data");
    const taking = acquireLeases([box.guest("run-1")], "run-1", "a test");
    await new Promise((resolve) => setTimeout(resolve, 500));
    const during = box.held;
    agent.stdin!.end();
    await (await taking).release();
    deepEqual(during, []);
  });
});
