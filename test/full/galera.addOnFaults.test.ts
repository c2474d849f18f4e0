import { equal, ok, rejects } from "node:assert/strict";
import { mock } from "node:test";
import { datastoreByName } from "../../provider/datastores";
import { startAptScript } from "../../provider/guest/apt";
import type { Guest } from "../../provider/guest/guest";
import { until } from "../devcloud/cloud";
import { password, s3Stores, untilVerified } from "../harness/backups";
import { Cluster } from "../steps/cluster";

describe("a run that stops in the middle of adding the optional features, on a real MariaDB server", function () {
  const cluster = new Cluster(this, { datastore: "galera", port: 3306, options: async () => ({ vendor: "mariadb" }) });
  this.timeout("20m");
  const leftovers = `ls -d /etc/datastores/{endpoint,metrics,modules} /etc/agent.conf 2>/dev/null || true
ss -Hltn '( sport = 9100 or sport = 9104 )'; ip -o address show | grep /32 || true
mariadb -N -e "SELECT User FROM mysql.user WHERE User IN ('web', 'datastores-metrics')"`;
  const jobResult = "/run/datastores/backup/job-result.json";
  after(() => mock.restoreAll());

  /** Runs with these arguments, and fails every change after the first `count`. Returns whether the run finished. */
  async function runUpTo(count: number, features: object): Promise<boolean> {
    let remaining = count;
    const limited =
      <Args extends unknown[], Result>(change: (...args: Args) => Promise<Result>) =>
      (...args: Args) =>
        remaining-- > 0 ? change(...args) : Promise.reject(new Error("interrupted"));
    const limit = (guest: Guest): Guest => ({ ...guest, run: limited(guest.run), write: limited(guest.write) });
    const { handlers } = datastoreByName("galera").actions;
    for (const [action, handler] of Object.entries(handlers))
      mock.method(handlers, action, ((context, ...rest) =>
        handler({ ...context, guest: (name) => context.guest(name).then(limit) }, ...rest)) as typeof handler);
    cluster.arguments = features;
    const failure = await cluster.up(["db-1"]).then(
      () => undefined,
      (error: Error) => error,
    );
    mock.restoreAll();
    ok(failure?.message.includes("interrupted") ?? true, failure);
    return failure === undefined;
  }

  const featuresOf = {
    users: () => ({ databases: { shop: {} }, users: { web: { access: { shop: "write" } } } }),
    modules: () => ({ modules: { agent: { files: { "/etc/agent.conf": { content: "on" } }, script: "true" } } }),
    endpoint: () => ({ endpoint: {}, endpointAddress: cluster.access.addresses[0]!.replace(/\d+$/, "200") }),
    metrics: () => ({ metrics: true }),
  };

  /** Begins a new cluster with backups, and fails the run once the store has been opened in the background. */
  async function failCreation(to: object): Promise<void> {
    const isOpen = async () => (await cluster.runOn("db-1", `cat ${jobResult} || true`)).startsWith('{"result"');
    mock.method(datastoreByName("galera").actions.handlers, "verify", async () => {
      await until("the store to be opened", isOpen);
      throw new Error("interrupted");
    });
    cluster.arguments = { backup: { to, password: "a mistyped password" } };
    await rejects(cluster.up(["db-1"]), /interrupted/);
    mock.restoreAll();
  }

  it("finishes a failed creation with another password for its backups", async () => {
    const [to] = await s3Stores();
    await failCreation(to!);
    cluster.arguments = { backup: { to, password } };
    await cluster.up(["db-1"]);
    await untilVerified(cluster);
    await cluster.loseEverything();
  });

  for (const [work, condition] of Object.entries({
    "installs packages": "pgrep -x dpkg",
    "creates the repository": "pgrep -f '^restic .*init'",
    "adds the members' key": "pgrep -f '^restic .*key add'",
  }))
    it(`finishes a creation whose server is reset while it ${work} in the background`, async () => {
      const reset = `until ${condition}; do sleep 0.02; done; systemctl reboot -ff`;
      const hasBooted = async () => (await cluster.runOn("db-1", "ls /run/before-reset || true")) === "";
      let wasReset = false;
      mock.method(datastoreByName("galera").actions.handlers, "verify", async () => {
        // The run may reconnect and come here again.
        if (!wasReset) await cluster.runOn("db-1", `touch /run/before-reset; systemd-run --quiet sh -c "${reset}"`);
        wasReset = await until("the server to be reset", hasBooted, 120);
        throw new Error("interrupted");
      });
      cluster.arguments = { backup: { to: (await s3Stores())[0], password } };
      await rejects(cluster.up(["db-1"]), /interrupted/);
      ok(wasReset);
      mock.restoreAll();
      await cluster.up(["db-1"]);
      await untilVerified(cluster);
      await cluster.loseEverything();
    });

  it("finishes a failed creation without backups, and leaves no key on the member", async () => {
    await failCreation((await s3Stores())[0]!);
    cluster.arguments = {};
    await cluster.up(["db-1"]);
    equal(await cluster.runOn("db-1", `ls -d ${jobResult} /etc/datastores/backup 2>/dev/null || true`), "");
  });

  it("runs a module's script only after the packages that are being installed in the background", async () => {
    const { handlers } = datastoreByName("galera").actions;
    const apply = handlers["apply-modules"]!;
    mock.method(handlers, "apply-modules", (async (context, member, step) => {
      await startAptScript(await context.guest(member.name), "\nsleep 5; touch /run/installed");
      await apply(context, member, step);
    }) as typeof apply);
    cluster.arguments = { modules: { agent: { script: "test -e /run/installed" } } };
    equal(await cluster.up(["db-1"]), "apply-modules db-1");
    mock.restoreAll();
  });

  for (const [name, features] of Object.entries(featuresOf))
    it(`can be reverted after each change of ${name}, and repeated`, async () => {
      const revert = async (count: number) => {
        cluster.arguments = {};
        await cluster.up(["db-1"]);
        equal(await cluster.runOn("db-1", leftovers), "", `after ${count} changes`);
      };
      let count = 1;
      for (; !(await runUpTo(count, features())); count++) await revert(count);
      ok(count > 3);
      await revert(count);
      await runUpTo(count - 2, features());
      await cluster.up(["db-1"]);
      equal(await cluster.up(["db-1"]), "");
      await revert(count);
    });
});
