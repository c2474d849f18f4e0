// Runs the program and the dynamic provider for one `pulumi` command after another. Starting Node.js and loading
// Pulumi's SDK three times per command would take most of the time of the kill matrix. Each command gets a new copy of
// the provider's modules, so the provider remembers nothing from one command to the next.
const { readFileSync } = require("fs");
const { createRequire } = require("module");
const { dirname, join } = require("path");
const { format } = require("util");
const { compileFunction } = require("vm");
const grpc = require("@grpc/grpc-js");
const { LanguageServer } = require("@pulumi/pulumi/automation/server");
const { LanguageRuntimeService } = require("@pulumi/pulumi/proto/language_grpc_pb");
const { ResourceProviderService } = require("@pulumi/pulumi/proto/provider_grpc_pb");
const { Empty } = require("google-protobuf/google/protobuf/empty_pb");
const declare = require("./program");
const lockstep = require("./lockstep");
const redirect = require("./redirect");

// The SDK records a stack trace for each promise and sends debug messages that nobody reads, and parsing an SSH key
// takes 20 ms. Together these would double the time of a command.
Error.stackTraceLimit = 0;
require("@pulumi/pulumi/log").debug = async () => undefined;
const sshpk = require("sshpk");
const { parsePrivateKey } = sshpk;
const parsedKeys = new Map();
sshpk.parsePrivateKey = (key) => cached(parsedKeys, key, () => parsePrivateKey(key));

const providerFolder = dirname(require.resolve("pulumi-openstack-datastores/provider"));
// Each provider listens for the engine's request to cancel.
require("events").defaultMaxListeners = 100;
const compiled = new Map();
const resolved = new Map();

function cached(cache, key, compute) {
  if (!cache.has(key)) cache.set(key, compute());
  return cache.get(key);
}

/** Evaluates a CommonJS file again. `globals` replaces `require`, `console` and optionally `process`. */
function evaluate(file, module, globals) {
  const parameters = ["exports", "module", "__dirname", "require", "console", "process"];
  const run = cached(compiled, file, () => compileFunction(readFileSync(file, "utf8"), parameters, { filename: file }));
  run(module.exports, module, dirname(file), globals.require, globals.console, globals.process ?? process);
}

/** Returns a `require` with its own instances of the provider's modules. */
function isolatedRequire(console) {
  const modules = new Map();
  const requireFrom = (parent) => (request) => {
    const file = cached(resolved, `${parent} ${request}`, () => createRequire(parent).resolve(request));
    if (!file.startsWith(providerFolder)) return require(file);
    if (!modules.has(file)) {
      modules.set(file, { exports: {} });
      evaluate(file, modules.get(file), { require: requireFrom(file), console });
    }
    return modules.get(file).exports;
  };
  return requireFrom(module.filename);
}

/** Returns the gRPC methods of the SDK's own dynamic provider, which the SDK does not export. */
function dynamicProvider(world, console, authorities) {
  const load = isolatedRequire(console);
  redirect((path) => load(join(providerFolder, path)), world);
  // The providers of one command create the same sequence of CAs. With random ones they could never answer alike.
  const certificates = load(join(providerFolder, "security/certificates"));
  const { newAuthority } = certificates;
  let calls = 0;
  certificates.newAuthority = (...args) => cached(authorities, [calls++, ...args].join(), () => newAuthority(...args));
  let service;
  class Server {
    addService = (_, implementation) => (service = implementation);
    bindAsync = () => undefined;
  }
  const fromString = (source) => {
    const exports = {};
    cached(compiled, source, () => compileFunction(source, ["exports", "require"]))(exports, load);
    return exports;
  };
  const file = require.resolve("@pulumi/pulumi/cmd/dynamic-provider");
  const replaced = {
    "@grpc/grpc-js": { ...grpc, Server },
    "require-from-string": fromString,
    "source-map-support/register": {},
  };
  const globals = {
    require: (request) => replaced[request] ?? createRequire(file)(request),
    console,
    process: { argv: ["node", file, "engine"], on: () => undefined },
  };
  evaluate(file, { exports: {} }, globals);
  return Object.assign(service, { attach: (_, respond) => respond(null, new Empty()) });
}

let servers = [];
let providers = [];
let reports = [];

function serve(service, implementation) {
  const server = new grpc.Server();
  servers.push(server);
  server.addService(service, implementation);
  return new Promise((resolve, reject) =>
    server.bindAsync("127.0.0.1:0", grpc.ServerCredentials.createInsecure(), (error, port) =>
      error ? reject(error) : resolve(port),
    ),
  );
}

const requests = {
  async begin({ cluster, worlds }) {
    const authorities = new Map();
    reports = worlds.map(() => ({ printed: [] }));
    providers = reports.map(({ printed }, index) => {
      const print = (...args) => void printed.push(format(...args));
      return dynamicProvider(worlds[index], { log: print, error: print, warn: print }, authorities);
    });
    return {
      language: await serve(LanguageRuntimeService, new LanguageServer(async () => declare(cluster))),
      provider: await serve(ResourceProviderService, lockstep(providers, reports)),
    };
  },
  async end() {
    for (const server of servers) server.forceShutdown();
    servers = [];
    // The SDK keeps references to the servers. Without this, the providers of past commands would fill the memory.
    providers.length = 0;
    return reports;
  },
};

process.on("message", async (message) => process.send(await requests[message.request](message)));
process.on("disconnect", () => process.exit());
// A program whose update has failed rejects its remaining promises after the SDK has stopped listening for that.
process.on("unhandledRejection", () => undefined);
