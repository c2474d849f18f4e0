// The entry points of the code that connects to members. `lifecycle.ts` loads it only when it is needed.
export { converge } from "./converge";
export { pauseRecovery } from "./maintenance";
export { look } from "./refresh";
export { tellOfKeptVolumes } from "./volumes";
