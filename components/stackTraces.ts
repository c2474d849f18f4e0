/** The stack trace limit while resources are being registered. */
const shortTraceLimit = 3;

/**
 * Calls `register` with a low `Error.stackTraceLimit`, to speed up resource registration. Pulumi captures a stack trace
 * for every property of every resource, and ts-node source-maps each frame. With fifty clusters, that takes a fifth of
 * a preview's time. Set `PULUMI_DEBUG_PROMISE_LEAKS` to keep the full traces.
 */
export function withShortStackTraces<Registered>(register: () => Registered): Registered {
  const limit = Error.stackTraceLimit;
  if (!process.env.PULUMI_DEBUG_PROMISE_LEAKS) Error.stackTraceLimit = Math.min(limit, shortTraceLimit);
  try {
    return register();
  } finally {
    Error.stackTraceLimit = limit;
  }
}
