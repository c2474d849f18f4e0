// Preloaded into the processes that the engine starts. In the one that loads the provider, it redirects the provider
// to the world at SIMULATED_WORLD.
const Module = require("module");
const { dirname, join } = require("path");

const resolve = Module._resolveFilename;
Module._resolveFilename = function (request, ...rest) {
  const file = resolve.call(this, request, ...rest);
  if (request === "pulumi-openstack-datastores/provider") {
    Module._resolveFilename = resolve;
    require("./redirect")((path) => require(join(dirname(file), path)), process.env.SIMULATED_WORLD);
  }
  return file;
};
