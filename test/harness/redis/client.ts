import { Cluster } from "ioredis";
import type { Database } from "../writer";

export interface Access {
  endpoints: string[];
  user?: string;
  password: string;
  caCertificate: string;
  /** Key prefixes, used round-robin. */
  tags?: string[];
}

/** A cluster-aware TLS client, which sends each key to the owner of its slot. */
export class Client implements Database {
  readonly cluster: Cluster;
  /** Read by each new connection. */
  private readonly tls: { ca: string };
  private readonly keyOf: (id: number) => string;

  constructor({ endpoints, user, password, caCertificate, tags = [""] }: Access) {
    this.keyOf = (id) => `${tags[id % tags.length]!}written:${id}`;
    this.tls = { ca: caCertificate };
    this.cluster = new Cluster(
      endpoints.map((endpoint) => {
        const [host, port] = endpoint.split(":");
        return { host, port: Number(port) };
      }),
      {
        redisOptions: { username: user, password, tls: this.tls, connectTimeout: 2000, maxRetriesPerRequest: 1 },
        // Failures are reported to the caller, which counts them. The client does not wait for a cluster that is down.
        enableOfflineQueue: true,
        clusterRetryStrategy: () => 100,
        slotsRefreshTimeout: 2000,
        retryDelayOnFailover: 100,
        retryDelayOnClusterDown: 100,
        retryDelayOnTryAgain: 50,
      },
    );
    // An error on an idle connection is reported by the next write.
    this.cluster.on("error", () => undefined);
  }

  async put(id: number, waitOptions: number): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(new Error(`no answer within ${waitOptions} ms`)), waitOptions);
    });
    try {
      await Promise.race([this.cluster.set(this.keyOf(id), String(id).padEnd(200, "x")), late]);
    } finally {
      clearTimeout(timer);
    }
  }

  /** Uses these CAs for new connections. */
  trust(caCertificate: string): void {
    this.tls.ca = caCertificate;
  }

  /** Uses this password for new connections. */
  changeOver(password: string): void {
    this.cluster.options.redisOptions!.password = password;
  }

  failed(): void {
    void this.cluster.refreshSlotsCache();
  }

  end(): void {
    this.cluster.disconnect();
  }

  /** Returns the ids of the rows that are missing. */
  async missing(ids: number[]): Promise<number[]> {
    const found = await Promise.all(ids.map((id) => this.cluster.get(this.keyOf(id))));
    return ids.filter((id, index) => !found[index]?.startsWith(String(id)));
  }
}
