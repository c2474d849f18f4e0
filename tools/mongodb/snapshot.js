// Stands before the shell's code while Node.js makes a startup snapshot of it, as MongoDB's own build does. A snapshot
// cannot hold Node's modules for HTTP and TLS. The shell gets none for HTTP, and the real one for TLS once it runs.
globalThis.SharedArrayBuffer ??= class {
  get byteLength() {
    throw new TypeError("not a SharedArrayBuffer");
  }
  get growable() {
    throw new TypeError("not a SharedArrayBuffer");
  }
};

// eslint-disable-next-line no-global-assign -- all modules of the bundle share this one
require = ((real) => {
  class Nothing {
    destroy() {}
  }
  const http = { Agent: Nothing, IncomingMessage: Nothing, ServerResponse: Nothing, METHODS: [], STATUS_CODES: {} };
  const tls = {};
  for (const name of ["connect", "createSecureContext", "checkServerIdentity", "rootCertificates", "TLSSocket"])
    Object.defineProperty(tls, name, { enumerable: true, get: () => real("tls")[name] });
  const others = { http, https: http, tls, bindings: {}, "ipv6-normalize": {} };
  return Object.assign((name) => others[name.replace(/^node:/, "")] ?? real(name), real);
})(require);
