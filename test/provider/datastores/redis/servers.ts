import type { Reply, Command, RedisContext } from "../../../../provider/datastores/redis/cluster/client";
import {
  renderConfigHeader,
  renderConfigFile,
  sha256,
  aclUsers,
  removeDefaultUserAclLine,
} from "../../../../provider/datastores/redis/settings/configuration";
import { detectFirstAofRewriteScript } from "../../../../provider/datastores/redis/persistence/disk";
import type { MigratingSlot } from "../../../../provider/datastores/redis/cluster/nodes";
import { shardOf } from "../../../../provider/datastores/redis/status";
import {
  countSlots,
  divideSlotsEvenly,
  hasSlot,
  unionSlots,
  subtractSlots,
  formatSlots,
  type Slots,
} from "../../../../provider/datastores/redis/slots/slots";
import { CommandFailed } from "../../../../provider/errors";
import { allowUnverifiedStartScript } from "../../../../provider/guest/guard";
import type { Guest } from "../../../../provider/guest/guest";
import { cluster, member } from "../../../support/cluster";

/** Returns a user's password hashes after these rules are applied to the previous ones (Redis: ACL SETUSER). */
function letIn(rules: string[], had: string[] = []): string[] {
  return rules.reduce((hashes, rule) => {
    if (rule === "reset" || rule === "resetpass") return [];
    if (/^#[0-9a-f]{64}$/.test(rule)) return [...new Set([...hashes, rule.slice(1)])];
    if (!/^(on|[~&+-].*)$/.test(rule)) throw new Error(`nobody is let in by ${rule}`);
    return hashes;
  }, had);
}

const usersOf = (file: string): Record<string, string[]> =>
  Object.fromEntries(
    [...file.matchAll(/^user (\S+) (.*)$/gm)].map(([, name = "", rules = ""]) => [name, letIn(rules.split(" "))]),
  );

const settingsOf = (file: string): Record<string, string> =>
  Object.fromEntries([...file.matchAll(/^([a-z-]+) "(.*)"$/gm)].map(([, key = "", value = ""]) => [key, value]));

/** A server's view of a node. */
interface Node {
  of?: string;
  slots: Slots;
  epoch: number;
}

export interface Server {
  name: string;
  address: string;
  id: string;
  /** The nodes that it knows, including itself, by ID. */
  view: Map<string, Node>;
  /** The nodes that it was told to forget. It ignores gossip about them until they meet again. */
  forgotten: Set<string>;
  open: MigratingSlot[];
  keys: number;
  /** The number of keys in each slot that it does not own. */
  strays: Record<number, number>;
  /** The password hashes of each user. */
  users: Record<string, string[]>;
  /** The active settings, from the configuration file and later CONFIG SET commands. */
  settings: Record<string, string>;
  /** Its options file. */
  file: string;
  /** Its other files, by their paths. */
  files: Map<string, string>;
  /** The number of requests that it still answers before it becomes unresponsive until a restart. */
  answers: number;
  /** The number of restarts. */
  invocations: number;
  /** The number of CLUSTER NODES requests. */
  told: number;
  mark: { hasHadData: boolean; left: boolean; held?: true };
  /** Whether it saved its data at shutdown. */
  saved: boolean;
  /** It has a snapshot on its disk. */
  snapshot: boolean;
  /** The number of snapshots since it started. */
  saves: number;
  /** The time at which it went down. */
  down?: number;
  enabled: boolean;
  /** Whether its node table is in a directory with synchronous writes, which survives a power loss. */
  writesThrough: boolean;
  /** Fields of `INFO memory` that differ from the defaults. */
  memoryInfo?: Record<string, number>;
  /** The time at which it begins to respond after its last start. */
  starts: number;
  /** The time until which it is loading its data and rejects most commands. */
  reads: number;
  /** The time at which it last became a replica. */
  followed: number;
  /** The duration of a full sync, in seconds. */
  syncs: number;
  /** The time at which its last sync finished. Set when it takes over. */
  synced: number;
  /** The replication offset that it has read. */
  offset: number;
  /** The replication offset that it has written as a primary. */
  sent: number;
  /**
   * The duration of the first rewrite after a sync, in seconds. Until that ends, its disk has the old data and it
   * refuses to shut down.
   */
  writes: number;
  /** Whether a routine rewrite is in progress. */
  rewrites: boolean;
  /** The number of consecutive failed rewrites. */
  failures: number;
  /** Whether it ignores gossip. */
  deaf: boolean;
  /** It cannot write to its disk. */
  full: boolean;
  /** The duration of the save at shutdown, in seconds. It does not respond during that time. */
  saving: number;
  /** The time at which that save ends, and it either exits or responds again. */
  ends?: number;
  /** The time until which an earlier run's slot migration keeps running on this member. */
  moves: number;
  /** The used and free space on its volume, in MiB. */
  room: [number, number];
  failsOver: boolean;
  /** The major version that is installed. */
  version: string;
  /** The number of failover attempts that have no effect. */
  fruitless: number;
}

export const idOf = (name: string): string => name.replace(/\D/g, "").padStart(40, "0");
const addressOf = (name: string): string => name.replace(/^.*-(\d+)-(\d+)$/, "198.18.$1.$2");
/** The time until one node suspects an unresponsive node, and the further time until a majority agrees. */
const [nodeTimeout, agreement] = [15_000, 1000];
const startTakes = 1000;

/**
 * Returns fake guests with one Redis Cluster server each. The `inCluster` servers form a cluster, in which the first of
 * each shard owns its slots and the others are its replicas. The `alone` servers know no other node. `strangers` are in
 * the cluster but are not members. The servers gossip when one is queried, at most once a second.
 */
export function guests(
  inCluster: string[],
  {
    alone = [] as string[],
    leaving = [] as string[],
    strangers = [] as string[],
    vendor = "redis" as RedisContext["spec"]["options"]["vendor"],
    persistence = "every-second" as RedisContext["spec"]["options"]["persistence"],
    authority = { certificate: "", key: "of the authority" } as RedisContext["authority"],
  } = {},
) {
  const passwords: RedisContext["passwords"] = ["not-a-secret"];
  const file = `masteruser "replica"\n${Object.entries(aclUsers(passwords, authority))
    .map(([name, rules]) => `user ${name} ${rules}\n`)
    .join("")}maxmemory "0"\n`;
  const all = [...inCluster, ...alone].map((name): Server => ({
    name,
    address: addressOf(name),
    id: idOf(name),
    view: new Map([[idOf(name), { slots: [], epoch: 0 }]]),
    forgotten: new Set(),
    open: [],
    keys: 0,
    strays: {},
    users: usersOf(file),
    settings: settingsOf(file),
    file,
    files: new Map(),
    answers: Infinity,
    invocations: 0,
    told: 0,
    mark: { hasHadData: inCluster.includes(name), left: false },
    saved: false,
    snapshot: inCluster.includes(name),
    saves: 0,
    enabled: true,
    writesThrough: inCluster.includes(name),
    starts: -Infinity,
    reads: -Infinity,
    followed: -Infinity,
    syncs: 3,
    synced: -Infinity,
    offset: 900,
    sent: inCluster.includes(name) ? 900 : 0,
    writes: 2,
    rewrites: false,
    failures: 0,
    deaf: false,
    full: false,
    saving: 0,
    moves: -Infinity,
    room: [100, 900],
    failsOver: false,
    version: "7.0",
    fruitless: 0,
  }));
  const servers = Object.fromEntries(all.map((server) => [server.name, server]));
  const at = (id: string): Server => all.find((server) => server.id === id)!;
  const own = (self: Server): Node => self.view.get(self.id)!;
  const runs = (self: Server): boolean => self.down === undefined && Date.now() >= self.starts;
  const isLinked = (self: Server): boolean => {
    const { of } = own(self);
    return of !== undefined && runs(self) && runs(at(of)) && Date.now() >= synced(self);
  };
  /** Returns the time at which its sync with its current or last primary finished, or will finish. */
  const synced = (self: Server): number => {
    const { of } = own(self);
    return of === undefined ? self.synced : Math.max(self.followed, self.starts, at(of).starts) + self.syncs * 1000;
  };
  /** Returns whether its disk still lacks the data in memory (Redis: `aof.c`, AOF_WAIT_REWRITE). */
  const isWriting = (self: Server): boolean =>
    persistence !== "snapshots" &&
    runs(self) &&
    (own(self).of === undefined || isLinked(self)) &&
    Date.now() < synced(self) + self.writes * 1000;

  const shards = [...new Set(inCluster.filter((name) => !strangers.includes(name)).map(shardOf))];
  const headOf = (shard: number): string => inCluster.find((name) => shardOf(name) === shard)!;
  const formed = inCluster.map((name): [string, Node] => {
    const head = headOf(shardOf(name));
    const shard = shards.indexOf(shardOf(name));
    return [
      idOf(name),
      {
        ...(name !== head && { of: idOf(head) }),
        slots: name === head && shard >= 0 ? divideSlotsEvenly(shards.length)[shard]! : [],
        epoch: shard + 1,
      },
    ];
  });
  for (const name of inCluster) servers[name]!.view = new Map(structuredClone(formed));

  const meetings: [Server, Server][] = [];
  const know = (self: Server, id: string): void => {
    if (!self.view.has(id) && !self.forgotten.has(id)) self.view.set(id, { slots: [], epoch: 0 });
  };
  const follow = (self: Server, of: string): void => {
    Object.assign(own(self), { of, slots: [] });
    Object.assign(self, { followed: Date.now(), open: [] });
  };
  const takeOver = (self: Server): void => {
    self.synced = synced(self);
    const old = self.view.get(own(self).of!)!;
    self.view.set(self.id, { slots: old.slots, epoch: Math.max(...all.map((each) => own(each).epoch)) + 1 });
    Object.assign(old, { slots: [] });
    self.failsOver = false;
  };
  /**
   * Returns the slots that a node believes another node owns. For slots that it is importing it keeps its previous
   * belief, except that a replica owns none (Redis: `cluster.c`, clusterUpdateSlotsConfigWith).
   */
  const claims = (self: Server, other: Server): Slots => {
    const { of, slots } = own(other);
    const coming = unionSlots(...self.open.filter(({ way }) => way === "in").map(({ slot }): Slots => [[slot, slot]]));
    const had = self.view.get(other.id)?.slots ?? [];
    return of !== undefined
      ? []
      : unionSlots(subtractSlots(slots, coming), subtractSlots(had, subtractSlots(had, coming)));
  };
  /**
   * Applies gossip from another node. The claim with the greater epoch wins a slot (Redis: Cluster specification, Hash
   * slots configuration propagation).
   */
  const hear = (self: Server, other: Server): void => {
    for (const id of other.view.keys()) know(self, id);
    const said = { ...own(other), slots: claims(self, other) };
    const primary = own(self).of ?? self.id;
    const had = self.view.get(primary)?.slots ?? [];
    let { slots } = said;
    for (const [id, node] of self.view) {
      if (id === other.id) continue;
      if (node.epoch < said.epoch) node.slots = subtractSlots(node.slots, said.slots);
      else slots = subtractSlots(slots, node.slots);
    }
    // When a primary stops claiming a slot, the others still count it as the owner until another node claims the slot.
    const kept =
      said.of === undefined
        ? subtractSlots(
            self.view.get(other.id)!.slots,
            unionSlots(...[...self.view].filter(([id]) => id !== other.id).map(([, node]) => node.slots)),
          )
        : [];
    self.view.set(other.id, { ...said, slots: unionSlots(slots, kept) });
    const others = self.view.get(primary);
    if (
      other.id !== primary &&
      countSlots(had) > 0 &&
      countSlots(others!.slots) === 0 &&
      formatSlots(said.slots) === formatSlots(had)
    )
      follow(self, other.id);
    else if (primary !== self.id && others?.of !== undefined && others.of !== self.id) follow(self, others.of);
  };
  /** Simulates one second of traffic on the cluster bus. */
  const gossip = (): void => {
    for (const pair of meetings.splice(0).filter((both) => both.every(runs)))
      pair.forEach((self, index) => {
        const { id } = pair[1 - index]!;
        self.forgotten.delete(id);
        know(self, id);
      });
    for (const self of all.filter((each) => runs(each) && each.failsOver && isLinked(each))) takeOver(self);
    for (const self of all.filter((each) => runs(each) && !each.deaf))
      for (const other of all.filter((each) => each !== self && runs(each) && self.view.has(each.id)))
        hear(self, other);
  };
  let heard = Date.now();
  const catchUp = (): void => {
    for (const self of all.filter(({ ends = Infinity }) => Date.now() >= ends))
      Object.assign(self, self.full ? {} : { saved: true, down: self.ends }, { ends: undefined });
    if (Date.now() - heard < 1000) return;
    heard = Date.now();
    gossip();
  };

  const health = (other: Server): string[] => {
    const silent = other.down === undefined ? 0 : Date.now() - other.down;
    return silent < nodeTimeout ? [] : [silent < nodeTimeout + agreement ? "fail?" : "fail"];
  };
  /** A link to a dead node briefly shows as connected during each reconnection attempt. */
  const hasLink = (self: Server, id: string): boolean => runs(at(id)) || self.told % 3 === 1;
  const nodes = (self: Server): string =>
    [
      ...[...self.view].map(([id, { of, slots, epoch }]) => [
        id,
        `${at(id).address}:6379@16379`,
        [...(id === self.id ? ["myself"] : []), of === undefined ? "master" : "slave", ...health(at(id))].join(","),
        of ?? "-",
        0,
        0,
        epoch,
        hasLink(self, id) ? "connected" : "disconnected",
        ...(countSlots(slots) > 0 ? [formatSlots(slots)] : []),
        ...(id === self.id ? self.open : []).map(
          ({ slot, peer, way }) => `[${slot}-${way === "out" ? ">" : "<"}-${peer}]`,
        ),
      ]),
      // Its own id is known only once it has answered.
      ...meetings
        .filter((pair) => pair.includes(self))
        .map((pair) => [
          "f".repeat(40),
          `${pair.find((each) => each !== self)!.address}:6379@16379`,
          "handshake",
          "-",
          0,
          0,
          0,
          "disconnected",
        ]),
    ]
      .map((line) => `${line.join(" ")}\n`)
      .join("");

  const lines = (pairs: Record<string, string | number>): string =>
    Object.entries(pairs)
      .map(([key, value]) => `${key}:${value}\r\n`)
      .join("");
  const clusterInfo = (self: Server): string => {
    const owners = [...self.view].filter(([, { slots }]) => countSlots(slots) > 0);
    const well = owners.filter(([id]) => health(at(id)).length === 0);
    const slotsOf = (those: typeof owners) => those.reduce((sum, [, { slots }]) => sum + countSlots(slots), 0);
    // Unassigned slots do not matter, because cluster-require-full-coverage is off.
    return lines({
      cluster_state: well.length * 2 > owners.length ? "ok" : "fail",
      cluster_slots_assigned: slotsOf(owners),
      cluster_slots_ok: slotsOf(well),
      cluster_known_nodes: self.view.size,
      cluster_size: owners.length,
      cluster_current_epoch: Math.max(...[...self.view.values()].map(({ epoch }) => epoch)),
      cluster_my_epoch: own(self).epoch,
    });
  };
  const replication = (self: Server): string => {
    const { of } = own(self);
    const replicas = all.filter((each) => runs(each) && own(each).of === self.id);
    return lines({
      role: of === undefined ? "master" : "slave",
      ...(of !== undefined && {
        master_host: at(of).address,
        master_port: 6379,
        master_link_status: isLinked(self) ? "up" : "down",
        master_sync_in_progress: isLinked(self) ? 0 : 1,
        slave_read_repl_offset: self.offset,
        slave_repl_offset: self.offset,
      }),
      connected_slaves: replicas.length,
      ...Object.fromEntries(
        replicas.map((each, index) => [
          `slave${index}`,
          `ip=${each.address},port=6379,state=${isLinked(each) ? "online" : "wait_bgsave"},offset=900,lag=0`,
        ]),
      ),
      master_repl_offset: self.sent,
    });
  };

  const questions: Record<string, (self: Server) => Reply> = {
    "CLUSTER MYID": ({ id }) => id,
    "CLUSTER NODES": (self) => {
      self.told += 1;
      return nodes(self);
    },
    "CLUSTER INFO": clusterInfo,
    "INFO replication": replication,
    // As in Redis 7.0, 8.0 and Valkey 8.1, the link is up in the same reply that first reports a rewrite in progress.
    "INFO persistence": (self) =>
      lines({
        loading: 0,
        async_loading: 0,
        rdb_bgsave_in_progress: 0,
        rdb_last_bgsave_status: self.full ? "err" : "ok",
        rdb_saves: self.saves,
        aof_enabled: persistence === "snapshots" ? 0 : 1,
        aof_rewrite_in_progress: isWriting(self) || self.rewrites ? 1 : 0,
        aof_rewrite_scheduled: 0,
        aof_last_bgrewrite_status: self.failures > 0 ? "err" : "ok",
        aof_rewrites_consecutive_failures: self.failures,
        aof_last_write_status: "ok",
      }),
    "INFO memory": (self) =>
      lines({ used_memory: 2e6, used_memory_dataset: 1e6, total_system_memory: 1e9, maxmemory: 0, ...self.memoryInfo }),
    DBSIZE: ({ keys }) => keys,
    "ACL GETUSER": ({ users }) => [
      "flags",
      ["on", "sanitize-payload"],
      "passwords",
      users.default!,
      "commands",
      "+@all",
      "keys",
      "~*",
      "channels",
      "&*",
      "selectors",
      [],
    ],
  };
  const error = (words: string): Reply => ({ error: `ERR ${words}` });
  const shutDown = (self: Server, force: boolean): Reply => {
    if (self.saving > 0) {
      self.ends = Date.now() + self.saving * 1000;
      throw new CommandFailed(self.name, "python3 -c", 1, "TimeoutError: The read operation timed out");
    }
    if (!force && (self.full || isWriting(self))) return error("Errors trying to SHUTDOWN. Check logs.");
    Object.assign(self, { saved: !self.full && !isWriting(self), down: Date.now() });
    return "OK";
  };
  const changes: Record<string, (self: Server, ...words: string[]) => Reply> = {
    "ACL SETUSER": (self, name = "", ...rules) => {
      self.users[name] = letIn(rules, self.users[name]);
      return "OK";
    },
    "CLUSTER MEET": (self, host, port, bus = "16379") => {
      const other = all.find(({ address }) => address === host);
      if (!other || port !== "6379" || bus !== "16379") throw new Error(`nobody is at ${host}:${port}@${bus}`);
      meetings.push([self, other]);
      return "OK";
    },
    "CLUSTER SET-CONFIG-EPOCH": (self, epoch) => {
      if (self.view.size > 1)
        return error("The user can assign a config epoch only when the node does not know any other node.");
      if (own(self).epoch > 0) return error("Node config epoch is already non-zero");
      own(self).epoch = Number(epoch);
      return "OK";
    },
    "CLUSTER ADDSLOTSRANGE": (self, ...ends) => {
      if (ends.length % 2 === 1) return error("wrong number of arguments for 'cluster|addslotsrange' command");
      const slots = unionSlots(
        ends.flatMap((first, index) => (index % 2 === 0 ? [[Number(first), Number(ends[index + 1])] as const] : [])),
      );
      if ([...self.view.values()].some((node) => countSlots(subtractSlots(slots, node.slots)) < countSlots(slots)))
        return error("Slot is already busy");
      own(self).slots = unionSlots(own(self).slots, slots);
      return "OK";
    },
    "CLUSTER REPLICATE": (self, id = "") => {
      const other = self.view.get(id);
      if (!other) return error(`Unknown node ${id}`);
      if (id === self.id) return error("Can't replicate myself");
      if (other.of !== undefined) return error("I can only replicate a master, not a replica.");
      const { of, slots } = own(self);
      if (of === undefined && (countSlots(slots) > 0 || self.keys > 0))
        return error("To set a master the node must be empty and without assigned slots.");
      follow(self, id);
      return "OK";
    },
    "CLUSTER FAILOVER": (self, ...how) => {
      if (how.length > 0) throw new Error(`a failover that loses nothing is not ${how.join(" ")}`);
      const { of } = own(self);
      if (of === undefined) return error("You should send CLUSTER FAILOVER to a replica");
      if (health(at(of)).length > 0) return error("Master is down or failed, please use CLUSTER FAILOVER FORCE");
      if (self.fruitless-- <= 0) self.failsOver = true;
      return "OK";
    },
    SHUTDOWN: (self) => shutDown(self, false),
    "SHUTDOWN FORCE": (self) => shutDown(self, true),
    "SHUTDOWN SAVE": (self, how) => shutDown(self, how === "FORCE"),
    "BGSAVE SCHEDULE": (self) => {
      Object.assign(self, { snapshot: !self.full, saves: self.saves + 1 });
      return "Background saving started";
    },
    "CONFIG SET": (self, ...words) => {
      if (words.length % 2 === 1) return error("wrong number of arguments for 'config|set' command");
      const settings = Object.fromEntries(
        words.flatMap((key, index) => (index % 2 === 0 ? [[key, words[index + 1]!] as const] : [])),
      );
      if ((settings["cluster-replica-no-failover"] ?? "yes") !== "yes")
        throw new Error(`nobody sets ${words.join(" ")}`);
      Object.assign(self.settings, settings);
      return "OK";
    },
    "CLUSTER FORGET": (self, id = "") => {
      if (!self.view.has(id)) return error(`Unknown node ${id}`);
      if (id === self.id) return error("I tried hard but I can't forget myself...");
      if (id === own(self).of) return error("Can't forget my master!");
      self.view.delete(id);
      self.forgotten.add(id);
      return "OK";
    },
    "CLUSTER SETSLOT": (self, slot, ...how) => {
      if (how.join(" ") !== "STABLE") throw new Error(`nobody sets slot ${slot} ${how.join(" ")}`);
      if (own(self).of !== undefined) return error("Please use SETSLOT only with masters.");
      // A Valkey replica applies its primary's SETSLOT and does not accept the command itself (valkey-io/valkey#1664).
      for (const each of [
        self,
        ...(vendor === "valkey" ? all.filter((other) => own(other).of === self.id && isLinked(other)) : []),
      ])
        each.open = each.open.filter((open) => open.slot !== Number(slot));
      return "OK";
    },
  };

  /** The changes made on the guests, in order. */
  const ran: string[] = [];
  /** The queries sent to the servers. */
  const asked: string[] = [];
  /** The run is interrupted after this many changes. */
  const cut = { after: Infinity };
  const note = (what: string): void => {
    if (ran.length >= cut.after) throw new Error("the run is cut");
    ran.push(what);
  };
  const answer = (self: Server, command: Command, mayChange: boolean): Reply => {
    const words = command.map(String);
    const what = words.slice(0, 2).join(" ");
    if (words[0] === "EVAL" && words[1]!.includes("COUNTKEYSINSLOT")) {
      const ends = words.slice(3).map(Number);
      const asked = ends.flatMap((first, at): Slots => (at % 2 === 0 ? [[first, ends[at + 1]!]] : []));
      return Object.keys(self.strays)
        .map(Number)
        .filter((slot) => hasSlot(asked, slot));
    }
    const said = `${self.name} ${words.join(" ")}`;
    if (Date.now() < self.reads && /^CLUSTER|^DBSIZE/.test(what))
      return { error: "LOADING Redis is loading the dataset in memory" };
    if (questions[what] && (words.length <= 2 || words[2] === "default")) {
      asked.push(said);
      return questions[what](self);
    }
    if (!changes[what] || !mayChange) throw new Error(`nobody asks ${said}`);
    note(said);
    return changes[what](self, ...words.slice(2));
  };
  const told = (self: Server, command: string, stdin: string, mayChange: boolean): string => {
    catchUp();
    if (!runs(self)) throw new CommandFailed(self.name, command.slice(0, 10), 1, "[Errno 111] Connection refused");
    if (self.ends !== undefined)
      throw new CommandFailed(self.name, command.slice(0, 10), 1, "TimeoutError: The read operation timed out");
    const { host, commands } = JSON.parse(stdin) as { host: string; commands: Command[] };
    if (host !== "127.0.0.1") throw new Error(`${self.name} is asked for ${host}`);
    if (self.answers-- <= 0)
      throw new CommandFailed(
        self.name,
        command.slice(0, 10),
        1,
        "ERR max number of clients + cluster connections reached",
      );
    const answers = JSON.stringify(commands.map((each) => answer(self, each, mayChange)));
    if (!runs(self)) throw new CommandFailed(self.name, command.slice(0, 10), 1, "127.0.0.1 ended the connection");
    return answers;
  };
  const units: Record<string, (self: Server) => void> = {
    start: (self) => {
      if (!self.writesThrough)
        throw new Error(`a power cut may leave ${self.name} a table of nodes with which it starts no more`);
      if (self.down !== undefined)
        Object.assign(self, {
          down: undefined,
          starts: Date.now() + startTakes,
          users: usersOf(self.file),
          settings: settingsOf(self.file),
          answers: Infinity,
          invocations: self.invocations + 1,
          synced: -Infinity,
        });
    },
    stop: (self) => {
      if (self.down === undefined && isWriting(self))
        throw new Error(`systemd waits for ${self.name}, and then kills it with old data on its disk`);
      self.down ??= Date.now();
    },
    restart: (self) => {
      units.stop!(self);
      units.start!(self);
    },
    enable: (self) => {
      self.enabled = true;
    },
    disable: (self) => {
      self.enabled = false;
    },
  };

  const stagedFile = "/run/datastores/staged/server.conf";
  const guest = (self: Server): Guest => ({
    name: self.name,
    log: () => undefined,
    probe: async (command, stdin = "") => {
      if (command.startsWith("python3 -c")) return told(self, command, stdin, false);
      if (command.includes("echo held")) return self.mark.held ? "held\n" : "";
      if (command.includes("blkid"))
        return `TYPE=xfs\nUUID=c0ffee\nmounted=yes\nfiles=2\nmarker=${JSON.stringify({ project: "shop", stack: "test", cluster: "db", member: self.name, ...self.mark })}\n---\n`;
      if (/^systemctl show -p ActiveState (-p Result )?-p Job \w+-server$/.test(command))
        return `ActiveState=${self.down !== undefined ? "inactive" : Date.now() < self.starts ? "activating" : "active"}\nResult=success\nJob=\n`;
      if (/^systemctl show --value -p InvocationID \w+-server$/.test(command)) return `${self.invocations}\n`;
      if (command === "[ ! -e /var/lib/datastore/redis/dump.rdb ] || echo yes") return self.snapshot ? "yes\n" : "";
      if (command.startsWith('cat "/sys/dev/block/')) return "";
      if (command.startsWith("du -sm ")) return self.room.join("\n");
      if (/^systemctl is-active \w+-server \|\| true$/.test(command)) {
        catchUp();
        return self.down === undefined ? "active\n" : "inactive\n";
      }
      if (command === detectFirstAofRewriteScript("/var/lib/datastore/redis"))
        return isWriting(self) ? "first=yes\n" : "";
      if (command === "systemctl is-active datastores-move || true")
        return Date.now() < self.moves ? "activating\n" : "inactive\n";
      if (command === "journalctl -q -o cat -n 1 -u datastores-move") return "0 of 9 slots, 0 keys, 0 a second\n";
      if (command.startsWith("for name in")) return "";
      if (command.startsWith("dpkg-query")) return `5:${self.version}.15-1~deb12u5\n`;
      if (command.includes("dpkg-query")) {
        const [client, others] = [/^user default .*\n/m.exec(self.file)![0], removeDefaultUserAclLine(self.file)];
        return `version=5:7.0.15-1~deb12u5\nguarded=yes\noptions=${others === removeDefaultUserAclLine(file) ? sha256(removeDefaultUserAclLine(renderConfigFile(redis.spec, memberOf(self.name), passwords, authority))) : ""}\nclient=${sha256(client)}\n---\n${renderConfigHeader(redis.spec.options)}`;
      }
      if (command.startsWith("cat /run/datastores/options "))
        return (
          self.files.get("/run/datastores/options") ?? renderConfigHeader({ vendor, persistence, configuration: {} })
        );
      const staged = self.files.get(stagedFile);
      if (command.startsWith(`ls ${stagedFile} `)) return staged === undefined ? "" : `${stagedFile}\n`;
      if (command.startsWith(`cat "$(ls ${stagedFile} `)) return staged ?? self.file;
      if (/^cat \/etc\/datastores\/redis\/server\.conf( |$)/.test(command)) return self.file;
      const [, path] = /^(?:\[ -s \S+ \] && )?cat (\S+) 2>\/dev\/null \|\| true$/.exec(command) ?? [];
      if (path !== undefined) return self.files.get(path) ?? "";
      if (command.startsWith("timeout 10 openssl s_client ")) return "Verification: OK\n";
      if (command.startsWith("runuser -u redis -- timeout 10 /usr/bin/redis-server ")) return "";
      throw new Error(`nobody asks ${self.name} ${command}`);
    },
    run: async (command, stdin = "") => {
      if (command.startsWith("python3 -c")) return told(self, command, stdin, true);
      if (command.startsWith("mkdir -p /usr/local/lib/datastores") || command === "systemctl daemon-reload") return "";
      if (command === "mkdir -p /run/datastores/staged") return "";
      for (const line of command
        .replace(allowUnverifiedStartScript, "")
        .split(/[;\n]/)
        .map((each) => each.trim())
        .filter(Boolean)) {
        if (line.startsWith("[ ! -e /var/lib/datastore/redis ] || mv -T ")) {
          note(`${self.name} sets its data aside`);
          Object.assign(self, {
            writesThrough: false,
            keys: 0,
            sent: 0,
            open: [],
            view: new Map([[self.id, { slots: [], epoch: 0 }]]),
          });
          continue;
        }
        if (line === 'xfs_io -c "chattr +s" /var/lib/datastore/redis/cluster') self.writesThrough = true;
        if (line.endsWith("/usr/local/lib/datastores/tune remove")) continue;
        if (/^(mkdir -p|chown redis:redis|chmod 700|rm -f) \/etc\/datastores\/redis/.test(line)) continue;
        if (
          line.startsWith("[ -d ") ||
          line.startsWith("xfs_io ") ||
          line === "sync -f /var/lib/datastore" ||
          line.startsWith("systemctl reset-failed ")
        )
          continue;
        const [, act = ""] =
          /^(?:systemctl is-enabled --quiet \w+-server \|\| )?systemctl (\w+)(?: --quiet| --no-block)* (\w+)-server$/.exec(
            line,
          ) ?? [];
        if (!units[act]) throw new Error(`nobody runs on ${self.name} ${line}`);
        note(`${self.name} systemctl ${act}`);
        units[act](self);
      }
      return "";
    },
    write: async (path, content) => {
      if (path === "/etc/datastores/redis/server.conf") {
        note(`${self.name} writes its options`);
        const wrote = content !== self.file;
        self.file = content;
        return wrote;
      }
      if (path.startsWith("/run/datastores/") || path.startsWith("/etc/datastores/redis/")) {
        self.files.set(path, content);
        return true;
      }
      if (["/may-start", "/take", "/after-crash", ".service.d/datastore.conf"].some((end) => path.endsWith(end)))
        return true;
      if (path !== "/var/lib/datastore/.datastore.json") throw new Error(`nobody writes ${path}`);
      const { hasHadData, left, held } = JSON.parse(content) as Server["mark"];
      note(`${self.name} marked ${JSON.stringify({ hasHadData, left, held })}`);
      self.mark = { hasHadData, left, ...(held && { held }) };
      return true;
    },
  });

  const memberOf = (name: string) => ({ ...member(name), address: addressOf(name) });
  const of = cluster([], {}, async (name) => guest(servers[name]!));
  const members = all.map(({ name }) => name).filter((name) => !leaving.includes(name) && !strangers.includes(name));
  const redis: RedisContext = {
    ...of,
    passwords,
    authority,
    leaving: leaving.map(memberOf),
    spec: { ...of.spec, members: members.map(memberOf), options: { vendor, persistence, configuration: {} } },
  };
  /** Returns the slots of each owner, as one member sees them. */
  const owners = (name: string): Record<string, string> =>
    Object.fromEntries(
      [...servers[name]!.view]
        .filter(([, { slots }]) => countSlots(slots) > 0)
        .map(([id, { slots }]) => [at(id).name, formatSlots(slots)]),
    );
  /** Simulates a crash followed by a restart by systemd. */
  const crash = (name: string): void => units.restart!(servers[name]!);
  return { redis, servers, ran, asked, cut, memberOf, takeOver, owners, crash };
}
