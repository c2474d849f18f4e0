// Performs one run on new members and reports the seconds of each phase. It uses the compiled code in a separate
// process, so that its memory is comparable to a provider's.
const { readFileSync } = require("fs");
const { newAuthority } = require("../dist/provider/security/certificates");
const { galera } = require("../dist/provider/datastores/galera");
const { acquireLeases } = require("../dist/provider/guest/lease");
const { memberNamesOf } = require("../dist/provider/planning/spec");
const { connectToCluster } = require("../dist/provider/run/connect");
const { reconcileCluster } = require("../dist/provider/run/reconcile");

async function run({ members, privateKey, steps }) {
  const began = Date.now();
  let last = began;
  const mark = (what) => {
    process.send({ [what]: (Date.now() - last) / 1000 });
    last = Date.now();
  };
  const authority = await newAuthority("shop1");
  const { guests, cluster } = connectToCluster(
    {
      datastore: "galera",
      owner: { project: "bench", stack: "bench", cluster: "shop1" },
      members,
      options: { vendor: "mariadb", configuration: {} },
      servers: {},
      access: { user: "debian", privateKey },
      rootPassword: "not-a-secret",
      authority,
      deletionProtection: false,
      plan: {},
    },
    { leaving: [], pins: {}, log: () => undefined },
  );
  mark("the authority");
  const all = await Promise.all(memberNamesOf(cluster.spec).map(guests.reach));
  mark("login");
  const held = await acquireLeases(all, cluster.run, "bench");
  mark("lease");
  const plan = (spec, seen) => galera.plan(spec, seen).filter((step) => steps.includes(step.do));
  await reconcileCluster({ ...galera, plan }, cluster, { steps: [], resuming: false }, (line) => {
    const [, step] = /^step \d+\/\d+ (\w+) .*: done in /.exec(line) ?? [];
    if (step) mark(step);
    else if (line.startsWith("step 1/")) mark("observe and preflight");
  });
  mark("observe again");
  await held.release();
  process.send({
    all: (Date.now() - began) / 1000,
    mebibytes: Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync("/proc/self/status", "utf8"))[1]) / 1024,
  });
}

process.on("message", run);
process.on("disconnect", () => process.exit());
