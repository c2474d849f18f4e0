import * as pulumi from "@pulumi/pulumi";
import type { Cluster } from "../provider";
import { skipIfInputUndefined } from "./outputs";
import type { ClusterDeclaration } from "./spec";

/** Prometheus exporters on every member. They require TLS, and the client certificate in the output `scrapeConfig`. */
export interface MetricsArgs {
  /**
   * The networks from which Prometheus may reach the exporters.
   *
   * @default `[]`
   */
  allowedCidrs?: pulumi.Input<string>[];
  /**
   * The names or ids of the security groups whose servers may reach the exporters.
   *
   * @default `[]`
   */
  allowedSecurityGroups?: pulumi.Input<string>[];
}

/** Returns the ports of a datastore's exporters. The first is the node exporter's. */
export const exporterPortsOf = (datastore: string): number[] =>
  ({ galera: [9100, 9104], redis: [9100, 9121] })[datastore] ?? [9100];

type Keys = NonNullable<pulumi.Unwrap<Cluster["metricsKeys"]>>;

/** Returns a Prometheus configuration with one job. JSON is valid YAML. */
export function renderScrapeConfig(
  { job, cluster, datastore }: Record<"job" | "cluster" | "datastore", string>,
  members: { name: string; address: string }[],
  { authority, scraper }: Keys,
): string {
  const config = {
    job_name: job,
    scheme: "https",
    tls_config: { ca: authority.certificate, cert: scraper.certificate, key: scraper.key },
    static_configs: members.map(({ name, address }) => ({
      targets: exporterPortsOf(datastore).map((port) => `${address}:${port}`),
      labels: { database_cluster: cluster, datastore, member: name },
    })),
  };
  return JSON.stringify({ scrape_configs: [config] }, null, 2);
}

export function scrapeConfigOutputOf(
  { name, args, typeSpecific: { datastore } }: ClusterDeclaration,
  members: { name: string; address: pulumi.Input<string> }[],
  { metricsKeys }: Cluster,
): pulumi.Output<string | undefined> {
  if (args.metrics === undefined) return pulumi.output(undefined);
  const names = { job: `${pulumi.getProject()}-${pulumi.getStack()}-${name}`, cluster: name, datastore };
  const known = pulumi.output(members.map((member) => ({ name: member.name, address: member.address })));
  return pulumi.secret(
    pulumi
      .all([known, metricsKeys])
      .apply(skipIfInputUndefined(([each, keys]) => renderScrapeConfig(names, each, keys!))),
  );
}
