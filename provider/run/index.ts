// The entry points of the code that connects to members. `lifecycle.ts` loads it only when it is needed.
export { converge } from "./converge";
export { pauseRecovery } from "./maintenance";
export { refreshOutputs } from "./refresh";
export { logKeptVolumes } from "./volumes";
