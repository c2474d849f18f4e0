import type { MetricsSupport } from "../../../addOns/metrics/support";
import { caCertificateFile, certificateKeyFile, keyFile } from "../configuration";
import { providerLoginFor } from "../mongosh";
import type { Options } from "../options";
import { portsByRole } from "../requirements";
import { roleOf } from "../roles";

/** Debian's exporter for MongoDB has a driver that servers since 5.1 refuse. */
export const metricsSupport: MetricsSupport<Options> = {
  programFolder: __dirname,
  packages: ["python3-pymongo"],
  settings: (_, { name }) => ({
    certificates: [certificateKeyFile, caCertificateFile],
    ...{ ...providerLoginFor(name), keyFile, port: portsByRole[roleOf(name)], isRouter: roleOf(name) === "router" },
  }),
};
