import { reason, WrongHostKey } from "../errors";
import type { Feed, Follow } from "./commands";
import type { Guest } from "./guest";
import type { Session } from "./session";
import { connect, connectBastion, fingerprintsOf, type Bastion, type Connection } from "./ssh";
import type { Member } from "../planning/spec";

/** Seconds for a guest that is up to let in a key that it was just given. */
const presentSeconds = 20;

/**
 * Returns the host keys of a member's new disk, an empty list if the first key is to be trusted, or undefined if the
 * member was not rebuilt.
 */
export type KeysAfterRebuild = (member: Member) => Promise<string[] | undefined>;

/**
 * The guests of one run: one connection each, made at the first call, and the host keys they showed; so of their
 * bastion.
 */
export class Guests {
  private readonly connections = new Map<string, Promise<Connection>>();
  /** The entries of `connections` that connected successfully. */
  private readonly established = new Map<string, Connection>();
  private readonly pins: Record<string, string>;
  /** Host keys that the cloud has told of guests with a new disk. */
  private readonly told = new Map<string, string>();
  private bastion?: Promise<Bastion>;
  /** Asked when a member shows an unexpected host key at the first contact. Later, its key must not change. */
  keysAfterRebuild?: KeysAfterRebuild;

  /**
   * `pins`: the host key that each server showed before, by server id, and the bastion's by its place. A new server
   * starts anew.
   */
  constructor(
    private readonly members: Member[],
    pins: Record<string, string>,
    private session: Omit<Session, "log" | "seconds"> & {
      seconds(name: string): number | undefined;
      log(name: string, line: string): void;
    },
  ) {
    this.pins = { ...pins };
  }

  /** Dials a guest once; a failure stays the answer for this run. Only `again` and `reconnect` dial a second time. */
  readonly reach = async (name: string): Promise<Guest> => (await this.dial(name)).guest;

  /**
   * Dials a guest once more, that has booted anew: it shows the host key that it showed before, or one of those of its
   * new disk. None of them known, the first is trusted.
   */
  async again(name: string, keys?: string[] | void): Promise<Guest> {
    const before = await this.connections.get(name);
    before?.close();
    if (keys) this.renew(name, keys);
    else if (before) this.pins[this.serverOf(name)] = before.fingerprint;
    this.established.delete(name);
    this.connections.set(name, this.connect(name));
    return this.reach(name);
  }

  /** Whether the last attempt to dial a member succeeded. */
  isReached(name: string): boolean {
    return this.established.has(name);
  }

  /** Returns the members whose connections have dropped. */
  dropped(): string[] {
    return [...this.established].flatMap(([name, { dropped }]) => (dropped ? [name] : [])).sort();
  }

  /**
   * Closes all established connections and dials those members again, for at most `seconds`. Each must show the host key
   * that it showed before. Commands on the new connections use the lease ID `run`. Returns the names of the members.
   */
  reconnect(seconds: number, run = this.session.run): string[] {
    this.session = { ...this.session, run };
    const before = [...this.established];
    this.established.clear();
    for (const [name, { close, fingerprint }] of before) {
      close();
      this.pins[this.serverOf(name)] = fingerprint;
      const limit = Math.min(seconds, this.session.seconds(name) ?? seconds);
      this.connections.set(name, this.connect(name, { seconds: limit }));
    }
    return before.map(([name]) => name).sort();
  }

  /** Its disk is new: it shows one of these keys, if any is told, and what it showed before counts no more. */
  private renew(name: string, keys: string[]): void {
    delete this.pins[this.serverOf(name)];
    this.told.delete(name);
    if (keys.length > 0) this.told.set(name, keys.join("\n"));
  }

  private memberNamed(name: string): Member {
    return this.members.find((each) => each.name === name)!;
  }

  private serverOf(name: string): string {
    return this.memberNamed(name).server;
  }

  /**
   * Dials a guest once more, with the present key alone, and goes on over that connection: it is proven to let it in.
   */
  async byPresentKey(name: string): Promise<Guest> {
    const before = await this.dial(name);
    this.pins[this.serverOf(name)] = before.fingerprint;
    const now = await this.connect(name, { former: [], seconds: presentSeconds });
    this.connections.set(name, Promise.resolve(now));
    before.close();
    return now.guest;
  }

  /** Whether the bastion, where there is one, lets in a former key alone. */
  async bastionByFormer(): Promise<boolean> {
    return (await this.dialBastion())?.byFormer ?? false;
  }

  /** Shows what a command prints on a guest for as long as it prints. */
  async follow(name: string, ...what: Parameters<Follow>): Promise<void> {
    await (await this.dial(name)).follow(...what);
  }

  /** Gives a command on a guest input of any length. */
  async feed(name: string, ...what: Parameters<Feed>): Promise<void> {
    await (await this.dial(name)).feed(...what);
  }

  private dial(name: string): Promise<Connection> {
    let connection = this.connections.get(name);
    if (!connection) {
      connection = this.connect(name).catch((error: unknown) => this.connectIfRebuilt(name, error));
      this.connections.set(name, connection);
    }
    return connection;
  }

  /** Dials a member again with the keys of its new disk, if `error` is about its host key and it was rebuilt. */
  private async connectIfRebuilt(name: string, error: unknown): Promise<Connection> {
    if (!(error instanceof WrongHostKey) || !this.keysAfterRebuild) throw error;
    // If the wrong key is the bastion's, this throws the same error again.
    await this.dialBastion();
    const keys = await this.keysAfterRebuild(this.memberNamed(name)).catch((failure: unknown) => {
      throw new Error(
        `${error.message}. An interrupted \`pulumi up\` may have rebuilt the server. ${reason(failure)}`,
        { cause: error },
      );
    });
    if (!keys || (keys.length === 0 && this.session.access.hostKeys?.[name] !== undefined)) throw error;
    // The pin is replaced only once the member has shown one of these keys.
    const pins = keys.length > 0 ? fingerprintsOf(keys.join("\n"), "the server's console") : undefined;
    const connection = await this.open(name, pins);
    this.renew(name, keys);
    const source = pins ? "its console shows the new host key" : "its console shows no host keys";
    this.session.log(name, `the server was rebuilt, and ${source}; accepted ${connection.fingerprint}`);
    return connection;
  }

  private async connect(name: string, otherwise: Partial<Session> = {}): Promise<Connection> {
    const given = this.told.get(name) ?? this.session.access.hostKeys?.[name];
    return this.open(name, this.accepted(given, `access.hostKeys.${name}`, this.serverOf(name)), otherwise);
  }

  private async open(name: string, pins: string[] | undefined, otherwise: Partial<Session> = {}): Promise<Connection> {
    const { address } = this.memberNamed(name);
    const session = { ...this.as(name), ...otherwise };
    // The bastion is looked up for each tunnel, because its connection can drop while a member boots.
    const tunnel = async (to: string) => (await this.dialBastion(otherwise.seconds))!.tunnel(to);
    const bastion = await this.dialBastion(otherwise.seconds);
    const connection = await connect({ name, address, pins }, session, bastion && { tunnel });
    this.established.set(name, connection);
    return connection;
  }

  /**
   * One for all guests, so that in a run it shows one key; and its sshd turns away some of those who come all at once
   * (MaxStartups). A connection that has dropped is replaced.
   */
  private dialBastion(seconds = this.session.seconds("bastion")): Promise<Bastion | undefined> {
    const { bastion } = this.session.access;
    if (!bastion) return Promise.resolve(undefined);
    const argument = "access.bastion.hostKey";
    const dial = (): Promise<Bastion> => {
      const pins = this.accepted(bastion.hostKey, argument, placeOf(bastion));
      const target = { name: "bastion", address: bastion.host, argument, pins };
      return connectBastion(target, { ...this.as("bastion"), seconds }, bastion);
    };
    const replaceIfDropped = (connection: Bastion): Bastion | Promise<Bastion> => {
      if (!connection.dropped) return connection;
      connection.close();
      this.pins[placeOf(bastion)] = connection.fingerprint;
      return dial();
    };
    this.bastion = this.bastion?.then(replaceIfDropped) ?? dial();
    return this.bastion;
  }

  /** The fingerprints of which one must be shown: of the keys that were given, or else what was shown before. */
  private accepted(given: string | undefined, argument: string, pin: string): string[] | undefined {
    if (given !== undefined) return fingerprintsOf(given, argument);
    const pinned = this.pins[pin];
    return pinned === undefined ? undefined : [pinned];
  }

  private as(name: string): Session {
    return { ...this.session, seconds: this.session.seconds(name), log: (line) => this.session.log(name, line) };
  }

  /** The pins to remember: of each of these servers, and of the bastion, what it showed now or before. */
  async shown(members: Member[]): Promise<Record<string, string>> {
    const { bastion } = this.session.access;
    const pins: Record<string, string> = {};
    const remember = async (pin: string, connection?: Promise<{ fingerprint: string }>) => {
      const shown =
        (await connection?.then(
          ({ fingerprint }) => fingerprint,
          () => undefined,
        )) ?? this.pins[pin];
      if (shown) pins[pin] = shown;
    };
    for (const { name, server } of members) await remember(server, this.connections.get(name));
    if (bastion) await remember(placeOf(bastion), this.bastion);
    return pins;
  }

  async close(): Promise<void> {
    await Promise.allSettled([...this.connections.values()].map(async (connection) => (await connection).close()));
    await this.bastion?.then(
      ({ close }) => close(),
      () => undefined,
    );
  }
}

/** No server's id: those have no colon. */
const placeOf = ({ host, port = 22 }: NonNullable<Session["access"]["bastion"]>): string => `${host}:${port}`;
