import { deepEqual, equal, ok } from "node:assert/strict";
import { PassThrough, Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { mock } from "node:test";
import * as sshpk from "sshpk";
import { streamStatements } from "../../cli/client";
import { setDataAside } from "../../cli/setAside";
import { down, reserve, upWithoutOpenStack } from "../../devcloud";
import type { BareGuest, BareGuests } from "../../devcloud/bare";
import type { RawProperties } from "../../provider/document/changes";
import type { Outputs } from "../../provider/document/inputs";
import { connectToGuest } from "../../provider/guest/ssh";
import * as lifecycle from "../../provider/lifecycle";
import { rootOnly, until } from "../devcloud/cloud";
import { firstConnectionDuring } from "../harness/ports";
import { Writer, type Database } from "../harness/writer";
import { news } from "../support/document";
import { inOrder } from "../support/inOrder";
import { unwrapped } from "../support/wire";

const key = sshpk.generatePrivateKey("ed25519");
const access = { user: "root", privateKey: key.toString("ssh-private") };

interface Spec {
  datastore: string;
  /** The clients' port. */
  port: number;
  /** Returns the first options. The devcloud is up, so it can serve packages. */
  options(): Promise<object>;
  /** The size of each volume in GiB. The default is 8. */
  volumeSize?: number;
  /** The guests' image. The default is "debian-12". */
  image?: string;
  hasVolume?(member: string): boolean;
}

/** Returns the names `db-1`, `db-2` and so on. */
export const numbered = (count: number) => Array.from({ length: count }, (_, index) => `db-${index + 1}`);

/**
 * The cluster `db` on real guests, without OpenStack and Pulumi's engine: this class boots the guests and calls the
 * provider.
 */
export class Cluster {
  private hypervisor!: BareGuests;
  private readonly guests = new Map<string, BareGuest>();
  private options: object = {};
  /** Further inputs of the following runs, such as `backup`. */
  arguments: object = {};
  /** The region of each member. A member that is listed here keeps its guest when it leaves the cluster. */
  regions: Record<string, string> | undefined;
  /** The cluster's name, with which the names of its members must begin. */
  name = "db";
  private inputs: RawProperties | undefined;
  private outputs!: Outputs;
  private loggedAt: [line: string, time: number][] = [];
  private client: { writer: Writer; missing(ids: number[]): Promise<number[]> } | undefined;

  /** The tests of `suite` run in order on one cluster. */
  constructor(
    suite: Mocha.Suite,
    private readonly spec: Spec,
  ) {
    let release: (() => void) | undefined;
    suite.timeout("10m");
    inOrder(suite);
    suite.beforeAll(function () {
      rootOnly(this);
    });
    const start = async () => {
      release = await reserve(console.log);
      await this.start();
    };
    suite.beforeAll(function () {
      this.timeout("30m");
      return start();
    });
    suite.afterAll(async () => {
      if (!release) return;
      await this.client?.writer.end();
      await down(console.log).finally(release);
    });
  }

  private async start(): Promise<void> {
    // The provider must not ask the contributor's own cloud about these guests.
    for (const name of Object.keys(process.env)) if (name.startsWith("OS_")) delete process.env[name];
    this.hypervisor = await upWithoutOpenStack(console.log, this.spec.image);
    this.options = await this.spec.options();
  }

  get names(): string[] {
    return this.outputs.members.map(({ name }) => name);
  }

  /** The state that Pulumi would store, and that the command line would read. */
  get state(): Outputs {
    return this.outputs;
  }

  /** The output of the last run. */
  get log(): string {
    return this.loggedAt.map(([line]) => line).join("\n");
  }

  /** The number of writes that the client has tried in vain, and the number that were acknowledged. */
  get writes(): { failed: number; acknowledged: number; lastFailure: string } {
    const { writer } = this.client!;
    return { failed: writer.failures, acknowledged: writer.soFar().length, lastFailure: writer.failure };
  }

  /** The values that a client needs to connect. */
  get access() {
    const { members, rootPassword, authority } = this.outputs;
    const addresses = members.map(({ address }) => address);
    const endpoints = addresses.map((address) => `${address}:${this.spec.port}`);
    return { addresses, endpoints, password: rootPassword, caCertificate: authority.certificate };
  }

  /**
   * Does what `pulumi up` does: boots new members, runs the provider, and deletes the members that are not named.
   * Then checks that no acknowledged write is missing. Returns the steps that were performed.
   */
  async up(names: string[], options: object = {}): Promise<string> {
    this.options = { ...this.options, ...options };
    const guests = await Promise.all(names.map((name) => this.guests.get(name) ?? this.boot(name)));
    const { regions: memberRegions } = this;
    const checked = await lifecycle.check(this.inputs, {
      datastore: this.spec.datastore,
      owner: { ...news.owner, cluster: this.name },
      members: guests.map((guest) => ({ ...guest, ...(memberRegions && { region: memberRegions[guest.name] }) })),
      options: this.options,
      servers: { ...news.servers, volumeSize: this.spec.volumeSize ?? 8, ...(memberRegions && { memberRegions }) },
      access,
      deletionProtection: true,
      ...this.arguments,
    });
    deepEqual(checked.failures, []);
    const inputs = unwrapped(checked.inputs);
    this.loggedAt = [];
    const log = mock.method(console, "log", (line: string) => {
      this.loggedAt.push([line, Date.now()]);
      if (process.env.VERBOSE) console.error(line);
    }).mock;
    const run = this.inputs ? lifecycle.update(this.name, this.outputs, inputs) : lifecycle.create(inputs);
    const { outs } = await run
      .catch((error: Error & { properties?: Outputs }) => {
        // Pulumi stores the partial state of a failed run.
        if (error.properties) [this.inputs, this.outputs] = [inputs, unwrapped(error.properties)];
        throw error;
      })
      .finally(() => log.restore());
    [this.inputs, this.outputs] = [inputs, unwrapped(outs)];
    equal(this.outputs.status, "ready");
    for (const name of this.guests.keys()) if (!names.includes(name) && !memberRegions?.[name]) await this.delete(name);
    if (this.client) await this.assertNothingLost();
    return log.calls
      .flatMap((call) => /step \d+\/\d+ (.*?)( \(.*\))?: done in/.exec(call.arguments[0])?.[1] ?? [])
      .join("; ");
  }

  /** Stops the client, and returns the ids of its acknowledged writes. */
  async stopWriting(): Promise<number[]> {
    const { writer } = this.client!;
    await writer.end();
    this.client = undefined;
    return writer.soFar();
  }

  /** The client that is writing. */
  get writer(): Writer {
    return this.client!.writer;
  }

  /** Does what `pulumi destroy` does with an unprotected cluster. The next run creates a new cluster. */
  async destroy(): Promise<void> {
    await lifecycle.remove(this.name, { ...this.outputs, deletionProtection: false });
    await this.loseEverything();
  }

  /** Kills all members at once, and discards their volumes and the state. */
  async loseEverything(): Promise<void> {
    await Promise.all([...this.guests.keys()].map((name) => this.delete(name)));
    this.inputs = undefined;
  }

  /** Creates a cluster of one member, and checks that no client can connect to it before the step `secure` begins. */
  async createBehindClosedPort(): Promise<string> {
    const { address } = await this.boot("db-1");
    const run = this.up(["db-1"]);
    const openedAt = await firstConnectionDuring(run, address, this.spec.port);
    const securedAt = this.timeOfStep("secure");
    ok(openedAt > securedAt, `the port was open ${securedAt - openedAt} ms before the step secure`);
    return run;
  }

  /** Returns the time at which a step of the last run began. */
  timeOfStep(action: string): number {
    return this.loggedAt.find(([line]) => new RegExp(`step \\S+ ${action} `).test(line))![1];
  }

  /** Does what `pulumi refresh` does. */
  async refresh(): Promise<void> {
    const log = mock.method(console, "log").mock;
    this.outputs = unwrapped((await lifecycle.read(this.name, this.outputs).finally(() => log.restore())).props);
  }

  /** Runs the command `set-aside`, and refreshes. */
  async setAside(...names: string[]): Promise<void> {
    for (const name of names) await setDataAside([this.outputs], name, () => undefined);
    await this.refresh();
  }

  /** Runs the command `client` with this standard input, and returns its output. */
  async feed(name: string, input: Buffer): Promise<string> {
    const to = new PassThrough();
    const output = text(to);
    await streamStatements([this.outputs], name, { from: Readable.from([input]), to }, () => undefined);
    to.end();
    return output;
  }

  /** Boots a guest for a member of a later run. */
  async boot(name: string): Promise<BareGuest> {
    const { hasVolume = () => true, volumeSize = 8 } = this.spec;
    const publicKey = key.toPublic().toString("ssh");
    const guest = await this.hypervisor.boot({ name, publicKey, volumeSize: hasVolume(name) ? volumeSize : 0 });
    this.guests.set(name, guest);
    return guest;
  }

  /** Deletes a member's server and volume. */
  private async delete(name: string): Promise<void> {
    await this.hypervisor.kill(this.guests.get(name)!);
    this.guests.delete(name);
  }

  /** Runs a shell command as root on a member, and returns its output. */
  async runOn(name: string, command: string, input?: string): Promise<string> {
    const { guest, close } = await connectToGuest(this.guests.get(name)!, {
      run: "",
      access,
      secrets: [],
      log: console.log,
    });
    return (await guest.probe(command, input).finally(close)).trim();
  }

  /** Installs version 1 of the package `sample` on members, and offers version 2 as a security update. */
  async offerSystemUpdate(names: string[]): Promise<void> {
    const script = `mkdir -p /srv/updates/dists/local-security/main/binary-all /tmp/sample/DEBIAN; cd /srv/updates
for version in 1 2; do
  printf 'Package: sample\\nVersion: %s\\nArchitecture: all\\nMaintainer: Nobody\\nDescription: A sample\\n' $version >/tmp/sample/DEBIAN/control
  dpkg-deb --build /tmp/sample $version.deb
done
dpkg -i 1.deb; index=main/binary-all/Packages
{ dpkg-deb --field 2.deb; echo "Filename: 2.deb"; echo "Size: $(stat -c %s 2.deb)"; echo "SHA256: $(sha256sum <2.deb | cut -c -64)"; } >dists/local-security/$index
cd dists/local-security
printf 'Suite: local-security\\nDate: %s\\nArchitectures: all\\nComponents: main\\nSHA256:\\n %s %s %s\\n' "$(date -Ru)" $(sha256sum <$index | cut -c -64) $(stat -c %s $index) $index >Release
echo 'deb [trusted=yes arch=all] file:/srv/updates local-security main' >/etc/apt/sources.list.d/sample.list; apt-get -qq update`;
    await Promise.all(names.map((name) => this.runOn(name, script)));
  }

  /** Starts a client that writes until the suite ends. `missing` returns the ids that the database lacks. */
  async write(database: Database, missing: (ids: number[]) => Promise<number[]>): Promise<void> {
    this.client = { writer: new Writer(database), missing };
    await this.assertNothingLost();
    ok((await missing([2 ** 30])).length > 0, "the check does not notice a row that was never written");
  }

  private async assertNothingLost(): Promise<void> {
    const { writer, missing } = this.client!;
    const count = writer.soFar().length;
    await until("ten more acknowledged writes", async () => {
      ok(writer.soFar().length >= count + 10, writer.failure);
      return true;
    });
    deepEqual(await missing(writer.soFar()), [], "acknowledged writes were lost");
  }
}

/** Returns the ids that are not among `stored`. */
export function absent(ids: number[], stored: Iterable<number>): number[] {
  const present = new Set(stored);
  return ids.filter((id) => !present.has(id));
}
