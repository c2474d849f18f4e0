import type { FileSpec } from "../../guest/files";
import type { RunContext } from "../../member/runContext";
import type { Member } from "../../planning/spec";
import { addOnFolderOf } from "../installation";

export const metricsFolder = addOnFolderOf("metrics");
/** The system user of the exporters. An exporter's database account has the same name. */
export const metricsUser = "datastores-metrics";
/** The file that makes an exporter of the Prometheus project require TLS and the scraper's certificate. */
export const webConfigFile = `${metricsFolder}/web.yml`;

/** A Prometheus exporter from Debian. */
export interface Exporter {
  /** The name of its package, its program and its systemd unit. */
  name: string;
  port: number;
  flags: string[];
  /** Variables for its environment, without secrets. */
  environment?: string[];
}

/** The interface that a datastore implements to support the argument `metrics`. */
export interface MetricsSupport<Options> {
  /** The folder with the datastore's `measures.py`. `collect.py` describes what it must define. */
  programFolder: string;
  /** The Debian packages that `measures.py` needs. */
  packages?: string[];
  /** The seconds between two measurements. The default is 15. */
  intervalSeconds?: number;
  /** Returns the settings of `measures.py`, and the certificate files whose expiry matters. */
  settings(cluster: RunContext<Options>, member: Member): { certificates: string[] } & Record<string, unknown>;
  /** The database's own exporter, if Debian has one that works. */
  exporter?: Exporter & {
    files(cluster: RunContext<Options>): Record<string, FileSpec>;
    /** Creates the exporter's database account, with only the privileges that it needs. */
    createAccount(cluster: RunContext<Options>, member: Member): Promise<void>;
    dropAccount(cluster: RunContext<Options>, member: Member): Promise<void>;
  };
}
