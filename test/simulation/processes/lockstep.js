// Lets several worlds share one run of the engine. The engine knows a world only through the answers of its provider,
// so it would have done the same for every world whose provider gives the same answers.
const { createHash } = require("crypto");

const methods = [
  "attach",
  "cancel",
  "check",
  "configure",
  "create",
  "delete",
  "diff",
  "getPluginInfo",
  "read",
  "update",
];

function digestOf([error, response]) {
  const parts = error
    ? [error.message, ...(error.metadata?.get("grpc-status-details-bin") ?? [])]
    : [response.serializeBinary()];
  return parts.reduce((hash, part) => hash.update(part), createHash("sha256")).digest("hex");
}

/**
 * Returns gRPC methods that call all providers, and give the engine the answer of the first. A provider whose answer
 * differs is not called again, and its report gets a digest of that answer as `divergence`.
 */
module.exports = function lockstep(providers, reports) {
  const handlerOf = (method) => async (call, respond) => {
    const answers = await Promise.all(
      providers.map((provider, index) =>
        reports[index].divergence
          ? undefined
          : new Promise((resolve) => provider[method](call, (...answer) => resolve(answer))),
      ),
    );
    const digests = answers.map((answer) => answer && digestOf(answer));
    for (const [index, digest] of digests.entries()) if (digest !== digests[0]) reports[index].divergence ??= digest;
    respond(...answers[0]);
  };
  return Object.fromEntries(methods.map((method) => [method, handlerOf(method)]));
};
