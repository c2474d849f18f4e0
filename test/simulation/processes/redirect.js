// Redirects a provider to the simulated world: SSH, Nova, and each datastore's `observe` and action handlers. The rest
// of the provider is the compiled product.
const { Agent, request } = require("http");
const { text } = require("stream/consumers");

const agent = new Agent({ keepAlive: true });

/** Returns an object whose methods call those of `service` in the world at `url`. */
function remote(url, service) {
  const call = async (method, args) => {
    const response = await new Promise((resolve, reject) =>
      request(`${url}/${service}/${method}`, { method: "POST", agent }, resolve)
        .on("error", reject)
        .end(JSON.stringify(args)),
    );
    const { result, error } = JSON.parse(await text(response));
    if (error !== undefined) throw new Error(error);
    return result;
  };
  const methodOf = (_, method) => (method === "then" ? undefined : (...args) => call(method, args));
  return new Proxy({}, { get: methodOf });
}

/** `load` returns a module of the provider by its path below `provider/`. */
module.exports = function redirect(load, url) {
  const guests = remote(url, "guests");
  load("cloud/nova").createNovaClient = () => remote(url, "nova");
  redirectSsh(load, guests);
  for (const name of ["cassandra", "galera", "mongodb", "redis", "vertica"])
    redirectDatastore(load("datastores").datastoreByName(name), guests);
};

function redirectSsh(load, guests) {
  const ssh = load("guest/ssh");
  const { WrongHostKey = Error } = load("errors");
  ssh.connectToGuest = async ({ name, address, pins }, { access, former = [] }) => {
    const keys = await Promise.all([access.privateKey, ...former].map(ssh.toPublicKey));
    const { hostKey, accepted } = await guests.connect(address, keys);
    const [fingerprint] = ssh.hostKeyFingerprintsOf(hostKey, "the simulated host key");
    if (pins && !pins.includes(fingerprint))
      throw new WrongHostKey(`${name} (${address}) shows the host key ${fingerprint}, expected ${pins.join(" or ")}`);
    if (accepted < 0) throw new Error(`SSH to ${name} (${address}): All configured authentication methods failed`);
    const guest = {
      name,
      probe: (command) => guests.execute(address, command),
      run: (command) => guests.execute(address, command),
      write: (path, content) => guests.write(address, path, content),
      log: () => undefined,
    };
    return { guest, fingerprint, byFormer: accepted > 0, close: () => undefined };
  };
}

function redirectDatastore(datastore, guests) {
  const desiredOf = ({ spec, passwords, authority }) => ({ spec, passwords, authority });
  datastore.observe = async (cluster, { name }) => {
    await cluster.guest(name);
    return guests.observe(desiredOf(cluster), name);
  };
  for (const action of Object.keys(datastore.actions.handlers))
    datastore.actions.handlers[action] = async (cluster, { name }, step) => {
      // The provider calls a step once for each member, and the models apply it to all members at once.
      if (name !== step.on[0]) return;
      await Promise.all(step.on.map((member) => cluster.guest(member)));
      await guests.beginStep(desiredOf(cluster), step);
      if (action === "resize" || action === "rebuild")
        for (const member of cluster.spec.members) if (step.on.includes(member.name)) await cluster[action](member);
      await guests.finishStep(desiredOf(cluster), step);
    };
}
