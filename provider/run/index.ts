// The entry points of the code that connects to members. `lifecycle.ts` loads it only when it is needed.
export { convergeCluster } from "./converge";
export { takeFinalBackup } from "./finalBackup";
export { pauseAutomaticRecovery } from "./maintenance";
export { refreshOutputs } from "./refresh";
export { logVolumesOfRemovedMembers } from "./volumes";
