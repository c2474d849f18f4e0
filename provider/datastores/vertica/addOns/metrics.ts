import type { MetricsSupport } from "../../../addOns/metrics/support";
import type { Options } from "../options";
import { vsqlCommand } from "../vsql";

export const metricsSupport: MetricsSupport<Options> = {
  programFolder: __dirname,
  // Vertica keeps its certificates in its catalog.
  settings: () => ({ certificates: [], vsql: vsqlCommand }),
};
