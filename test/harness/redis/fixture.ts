import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { deriveAdminAndReplicaUsers } from "../../../provider/datastores/redis/settings/configuration";
import {
  parseClusterNodes,
  hasMyselfFlag,
  slotOwnershipSignature,
  type Node,
} from "../../../provider/datastores/redis/cluster/nodes";
import { Fixture, until, type Lost } from "../fixture";
import type { Database } from "../writer";
import { Client, type Access } from "./client";

/** Calls `ask` for each index, in batches of a thousand, and returns the results. */
async function inPieces(count: number, ask: (index: number) => Promise<number>): Promise<number[]> {
  const answers: number[] = [];
  while (answers.length < count)
    answers.push(
      ...(await Promise.all(
        Array.from({ length: Math.min(1000, count - answers.length) }, (_, index) => ask(answers.length + index)),
      )),
    );
  return answers;
}

/** Returns the member names for these numbers of shards and replicas. */
export const named = (shards: number, replicas: number): string[] =>
  Array.from({ length: shards }, (_, shard) =>
    Array.from({ length: replicas + 1 }, (__, number) => `sessions-${shard + 1}-${number + 1}`),
  ).flat();

/** The cluster `sessions` of the program beside this file. */
export class RedisFixture extends Fixture {
  private writing: Client | undefined;
  private password: string | undefined;

  /** `server` is the package of the vendor's server, and its unit. */
  constructor(
    suite: Mocha.Suite,
    readonly server = "redis-server",
  ) {
    super(suite, { program: join(__dirname, "program"), cluster: "sessions", model: join(__dirname, "compared") });
  }

  /** Sends a command to a member's server as a client, and returns the reply. */
  async ask(name: string, ...command: string[]): Promise<string> {
    this.password ??= (await this.outputs<Access>()).password;
    return this.askWith(this.password, name, ...command);
  }

  private async askWith(password: string, name: string, ...command: string[]): Promise<string> {
    return (
      await this.cluster
        .guest(name)
        .probe(
          `export REDISCLI_AUTH="$(cat)"; ${this.server.split("-")[0]}-cli --tls --cacert /etc/datastores/redis/ca.pem -h $(hostname -I | cut -d ' ' -f 1) ${command.join(" ")} 2>&1`,
          password,
        )
    ).trim();
  }

  /** Returns whether a member accepts this password. */
  async letsIn(name: string, password: string): Promise<boolean> {
    const answer = await this.askWith(password, name, "PING");
    if (answer !== "PONG" && !answer.includes("WRONGPASS")) throw new Error(`${name} says ${answer}`);
    return answer === "PONG";
  }

  /** Makes the client and this fixture use this password for new connections. */
  changeOver(password: string): void {
    this.writing!.changeOver(password);
    this.password = password;
  }

  nodes = async (name: string): Promise<Node[]> => parseClusterNodes(await this.ask(name, "CLUSTER", "NODES"));

  /** Seconds to wait for the members to agree. Loading and replicating much data takes longer. */
  settles = 120;

  /** Waits until all members agree on the slot owners, all slots are served, and each replica is linked. */
  protected override readonly settled = (): Promise<void> =>
    until(
      "all members to agree",
      async () => {
        const signatures = await Promise.all(
          this.cluster.names.map(async (name) => {
            const nodes = await this.nodes(name).catch(async (error) => {
              throw new Error(
                `${String(error)}; ${await this.cluster.guest(name).probe(`systemctl status --no-pager -n 20 ${this.server} 2>&1 || true`)}`,
              );
            });
            const [info, replication] = [
              await this.ask(name, "CLUSTER", "INFO"),
              await this.ask(name, "INFO", "replication"),
            ];
            match(info, /cluster_state:ok/, name);
            equal(nodes.length, this.cluster.names.length, name);
            doesNotMatch(replication, /master_link_status:down/, name);
            deepEqual(
              nodes.filter(({ flags }) => flags.some((flag) => flag.startsWith("fail"))),
              [],
              name,
            );
            return slotOwnershipSignature(nodes);
          }),
        );
        equal(new Set(signatures).size, 1);
        return true;
      },
      this.settles,
    );

  /** Asserts that the cluster has exactly these members, that they agree, and that each shard has one primary. */
  async whole(names: string[]): Promise<void> {
    await this.again();
    deepEqual(this.cluster.names, names);
    await this.settled();
    const primaries = await this.primaries();
    deepEqual(Object.keys(primaries).sort(), [...new Set(names.map((name) => name.split("-")[1]!))].sort());
  }

  /** The primary of each shard, by its number. */
  primaries = (): Promise<Record<string, string>> => this.primariesOf(this.cluster.names);

  /** Returns the primary of each shard, without asking the member `away`. */
  primariesBut = (away: string): Promise<Record<string, string>> =>
    this.primariesOf(this.cluster.names.filter((name) => name !== away));

  /** Returns the systemd invocation ID of each member's server, which changes at a restart. */
  async starts(): Promise<Record<string, string>> {
    return Object.fromEntries(
      await Promise.all(
        this.cluster.names.map(
          async (name) =>
            [
              name,
              (await this.cluster.guest(name).probe(`systemctl show -P InvocationID ${this.server}`)).trim(),
            ] as const,
        ),
      ),
    );
  }

  private async primariesOf(names: string[]): Promise<Record<string, string>> {
    const all = await Promise.all(
      names.map(async (name) => [name, (await this.nodes(name)).find(hasMyselfFlag)!] as const),
    );
    return Object.fromEntries(
      all.filter(([, { of, slots }]) => of === undefined && slots !== "").map(([name]) => [name.split("-")[1]!, name]),
    );
  }

  /** Writes keys that never change, so that slot moves have data to move. */
  async fill(keys: number): Promise<void> {
    const { cluster } = this.writing!;
    for (let at = 0; at < keys; at += 2000)
      await Promise.all(
        Array.from({ length: 2000 }, (_, index) => cluster.set(`filled:${at + index}`, "x".repeat(200))),
      );
  }

  /** Returns how many of the keys that `fill` wrote are there. */
  async countFilled(keys: number): Promise<number> {
    const found = await inPieces(keys, (index) => this.writing!.cluster.exists(`filled:${index}`));
    return found.filter(Boolean).length;
  }

  /** Writes incompressible values of this size. */
  async fillWithBlobs(keys: number, bytes: number): Promise<void> {
    const { cluster } = this.writing!;
    const batchSize = 50;
    for (let at = 0; at < keys; at += batchSize)
      await Promise.all(
        Array.from({ length: batchSize }, (_, index) => cluster.set(`blob:${at + index}`, randomBytes(bytes))),
      );
  }

  /** Counts the blobs that exist with their full length. */
  async countBlobs(keys: number, bytes: number): Promise<number> {
    const lengths = await inPieces(keys, (index) => this.writing!.cluster.strlen(`blob:${index}`));
    return lengths.filter((length) => length === bytes).length;
  }

  /** Writes large hashes, which block a server for a long time when they are moved. */
  async fillWithHashes(keys: number, fields: number): Promise<void> {
    const { cluster } = this.writing!;
    const batchSize = 5000;
    for (let key = 0; key < keys; key++)
      for (let at = 0; at < fields; at += batchSize)
        await cluster.hset(
          `hash:${key}`,
          Object.fromEntries(
            Array.from({ length: batchSize }, (_, index) => [
              `field-${at + index}`,
              `value-${at + index}`.padEnd(100, "x"),
            ]),
          ),
        );
  }

  hashLengths = (keys: number): Promise<number[]> => inPieces(keys, (key) => this.writing!.cluster.hlen(`hash:${key}`));

  /** Returns the keys per second of all finished moves, from the members' journals. */
  async moved(): Promise<number> {
    const journals = await Promise.all(
      this.cluster.names.map((name) =>
        this.cluster
          .guest(name)
          .probe("journalctl -q -o cat -u datastores-move | grep -E '^([0-9]+) of \\1 slots' || true"),
      ),
    );
    const moves = journals
      .join("\n")
      .split("\n")
      .flatMap((line) => {
        const [, keys, rate] = /(\d+) keys, (\d+) a second/.exec(line) ?? [];
        return Number(rate) > 0 ? [{ keys: Number(keys), seconds: Number(keys) / Number(rate) }] : [];
      });
    const sum = (of: "keys" | "seconds") => moves.reduce((all, each) => all + each[of], 0);
    return sum("keys") / sum("seconds");
  }

  /** Moves slots between two shards with `redis-cli`, and returns the keys per second. */
  async resharded(from: string, to: string, slots: number): Promise<number> {
    const primaries = await this.primaries();
    const [giver, taker] = [primaries[from]!, primaries[to]!];
    const id = async (name: string) => (await this.nodes(name)).find(hasMyselfFlag)!.id;
    const { name: user, password } = deriveAdminAndReplicaUsers(await this.authority()).administrator;
    const script = `export REDISCLI_AUTH="$(cat)"
redis-cli --tls --cacert /etc/datastores/redis/ca.pem --user ${user} --cluster reshard ${this.cluster.address(giver)}:6379 --cluster-from ${await id(giver)} --cluster-to ${await id(taker)} --cluster-slots ${slots} --cluster-yes 2>&1 >/tmp/reshard || tail -n 5 /tmp/reshard`;
    const before = Number(await this.ask(giver, "DBSIZE"));
    const began = Date.now();
    equal(await this.cluster.guest(giver).probe(script, password), "");
    const seconds = (Date.now() - began) / 1000;
    return (before - Number(await this.ask(giver, "DBSIZE"))) / seconds;
  }

  /** Returns the cluster's CA with its key, from which the members' passwords are derived. */
  private async authority(): Promise<{ key: string }> {
    const { stdout } = await this.stack.pulumi(["stack", "export", "--show-secrets"]);
    const { deployment } = JSON.parse(stdout) as {
      deployment: { resources: { type: string; outputs?: { authority?: unknown } }[] };
    };
    const sealed = deployment.resources.find(({ outputs }) => outputs?.authority)!.outputs!.authority as {
      plaintext: string;
    };
    return JSON.parse(sealed.plaintext) as { key: string };
  }

  /** Makes the client trust the current CAs for new connections, and returns them. */
  async trust(): Promise<string> {
    const { caCertificate } = await this.outputs<{ caCertificate: string }>();
    this.writing!.trust(caCertificate);
    return caCertificate;
  }

  protected override async client(): Promise<Database> {
    return (this.writing = new Client(await this.outputs<Access>()));
  }

  protected override async lostOf(acknowledged: number[]): Promise<Lost[]> {
    return (await this.writing!.missing(acknowledged)).map((id) => ({ id }));
  }
}
