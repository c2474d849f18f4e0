// Preloaded into the provider process when a test creates a state. It loads the provider from this repository's
// sources, and replaces the guests with simulated ones. GUESTS names Galera's guests; Redis's are created on demand.
// Guests start as new servers, unless OBSERVED gives their status.
const Module = require("module");
const { join } = require("path");

// Pulumi's SDK records a stack trace for each promise, which takes a quarter of the program's time.
Error.stackTraceLimit = 0;

const observed = JSON.parse(process.env.OBSERVED ?? "{}");
const resolve = Module._resolveFilename;
Module._resolveFilename = function (request, ...rest) {
  if (request !== "pulumi-openstack-datastores/provider") return resolve.call(this, request, ...rest);
  Module._resolveFilename = (again, ...others) =>
    again === request ? lifecycle : resolve.call(Module, again, ...others);
  require("../../tools/transpile");
  const { galera } = require("../../provider/datastores/galera");
  const { Fleet } = require("../support/fleet");
  const blank = Object.fromEntries(process.env.GUESTS.split(" ").map((name) => [name, galera.model.newServer]));
  const { log } = console;
  new Fleet({ ...blank, ...observed });
  console.log = log;
  pretendRedis();
  pretendFeatures(galera);
  return lifecycle;
};

/** The steps of backups and of the optional features succeed, and leave nothing to observe. */
function pretendFeatures(galera) {
  const wrapped = require("../../provider/datastores").datastoreByName("galera");
  wrapped.observe = (...args) => galera.observe(...args);
  for (const action of Object.keys(wrapped.actions.handlers))
    wrapped.actions.handlers[action] = async (...args) => galera.actions.handlers[action]?.(...args);
}

function pretendRedis() {
  const { redis } = require("../../provider/datastores/redis");
  const { after } = require("../provider/datastores/redis/model");
  let seen = { ...observed };
  redis.observe = async (_, { name }) => (seen[name] ??= redis.model.newServer);
  for (const what of Object.keys(redis.actions.handlers))
    redis.actions.handlers[what] = async ({ spec }, { name }, step) => {
      seen = after(
        seen,
        step,
        spec.members.map((member) => member.name),
        [name],
      );
    };
}

const lifecycle = join(__dirname, "../../provider/lifecycle.ts");
