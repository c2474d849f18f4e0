// Preloaded into the provider process in tests on real guests. It has two jobs:
// - After each step, it observes all guests and fails the step if they differ from the simulation's prediction. This
//   shows that results from simulated guests also hold for real ones.
// - It holds a step that the test wants to interrupt. A short step would otherwise finish before the interruption.
const { appendFileSync, existsSync, readFileSync } = require("fs");
const Module = require("module");
const { setTimeout: sleep } = require("timers/promises");
const { isDeepStrictEqual, inspect } = require("util");

const load = Module._load;
const wrapped = new WeakSet();
Module._load = function (request, parent, ...rest) {
  const exported = load.call(this, request, parent, ...rest);
  if (request.endsWith("/reconcile") && exported.reconcileCluster && !wrapped.has(exported)) {
    wrapped.add(exported);
    const { reconcileCluster, observeAllMembers } = exported;
    exported.reconcileCluster = async (it, cluster, ...others) => {
      if (mustEnd()) throw new Error("the test ends this run, which has reconnected");
      return reconcileCluster(
        compared(it, () => observeAllMembers(it, cluster)),
        cluster,
        ...others,
      );
    };
  }
  if (request.endsWith("/reconnect") && exported.reconnectLimits && !wrapped.has(exported)) {
    wrapped.add(exported);
    const { seconds } = exported.reconnectLimits;
    Object.defineProperty(exported.reconnectLimits, "seconds", { get: () => (mustEnd() ? 2 : seconds) });
  }
  return exported;
};

/**
 * Returns whether the test has interrupted this run and needs it to end there. The run still reconnects, but it does
 * not plan again, and it does not wait long for a member that is powered off.
 */
const mustEnd = () => existsSync(`${process.env.PROBE_HELD}.end`);

function compared(it, look) {
  const { after, alike, untold, placed } = model();
  let expected;
  let wanted = [];
  let authorities;
  let interrupted;
  const done = new Map();
  // The latest observed statuses. During a canary rollout, the planner gets assumed statuses for the deferred members.
  const shown = new Map();
  const act = (what) => async (cluster, member, step) => {
    // The provider outlives a killed engine by a second. It must leave the next step for the test to interrupt.
    if (interrupted && interrupted !== step) throw new Error("the test ends this run, which it has interrupted");
    if (new RegExp(named()).test(`${what} ${member.name}`)) interrupted = step;
    await it.actions.handlers[what](cluster, member, step);
    await cut(`${what} ${member.name}`);
    const ended = done.get(step) ?? { members: 0, all: undefined };
    done.set(step, ended);
    ended.members += 1;
    // The last member to finish runs the comparison for the whole step.
    if (ended.members < step.on.length) return;
    const before = expected;
    expected = after(before, step, wanted, authorities);
    const seen = await look();
    placed?.(expected, cluster.spec.options);
    untold(before, step, expected, seen);
    if (step.do === "start" && cluster.spec.options.upgradeTrigger) acceptPendingUpgrades(step, expected, seen);
    const [real, simulated] = [alike(seen), alike(expected)];
    for (const name of Object.keys(expected))
      if (!isDeepStrictEqual(real[name], simulated[name]))
        throw new Error(
          `after ${what} ${step.on.join(" ")} the simulated ${name} is ${inspect(simulated[name])}, and the real one ${inspect(real[name])}`,
        );
    appendFileSync(process.env.PROBE_COMPARED, `${what} ${step.on.join(" ")}\n`);
    expected = seen;
  };
  return {
    ...it,
    observe: async (cluster, member) => {
      shown.delete(member.name);
      shown.set(member.name, await it.observe(cluster, member));
      return shown.get(member.name);
    },
    plan: (spec, seen) => {
      [wanted, authorities, expected] = [spec.members, spec.authorities, { ...seen, ...Object.fromEntries(shown) }];
      return it.plan(spec, seen);
    },
    actions: {
      ...it.actions,
      handlers: Object.fromEntries(Object.keys(it.actions.handlers).map((what) => [what, act(what)])),
    },
  };
}

/**
 * Copies `current` of the started members from the observation. A member that is down does not show whether its upgrade
 * is pending. If it is, `start` runs the old packages, and the next plan restarts the member.
 */
function acceptPendingUpgrades(step, expected, seen) {
  for (const name of step.on) if (seen[name].current === false) expected[name].current = false;
}

/** Holds a step while the file PROBE_HELD matches it, for at most a minute. */
async function cut(step) {
  for (const end = Date.now() + 60_000; Date.now() < end && new RegExp(named()).test(step);) await sleep(50);
}

function named() {
  try {
    return readFileSync(process.env.PROBE_HELD, "utf8");
  } catch {
    return "^$";
  }
}

const model = () => {
  require("../../tools/transpile");
  return require(process.env.PROBE_MODEL);
};
