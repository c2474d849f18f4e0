import type { MetricsSupport } from "../../../addOns/metrics/support";
import { caCertificateFile, clientPort, keystoreFile } from "../configuration";
import type { Options } from "../options";

export const metricsSupport: MetricsSupport<Options> = {
  programFolder: __dirname,
  // Each measurement starts a JVM.
  intervalSeconds: 60,
  settings: (_, { address }) => ({ certificates: [keystoreFile, caCertificateFile], address, port: clientPort }),
};
