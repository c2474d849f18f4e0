import { spawn } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { connect as dial } from "node:net";
import type { AddressInfo, Socket } from "node:net";
import { Server, utils, type Connection, type ServerChannel } from "ssh2";
import type { SshSessionSettings } from "../../../provider/guest/session";
import { connectToGuest, type Connection as Reached } from "../../../provider/guest/ssh";
import { Box, needsRoot } from "./box";

/** Generates a private key in PEM. ssh2 cannot read about one in a thousand keys from its own generator. */
export const newKey = (): string =>
  generateKeyPairSync("ec", {
    namedCurve: "P-256",
    privateKeyEncoding: { type: "sec1", format: "pem" },
    publicKeyEncoding: { type: "spki", format: "pem" },
  }).privateKey;

/** Returns the public key in `ssh-keyscan` format and in wire format. */
export function publicHalf(privateKey: string): { line: string; wire: Buffer } {
  const key = utils.parseKey(privateKey);
  if (key instanceof Error) throw key;
  const wire = key.getPublicSSH();
  return { line: `${key.type} ${wire.toString("base64")}`, wire };
}

/** One RSA host key for all hosts, because generating one is slow. */
export const rsaKey = generateKeyPairSync("rsa", {
  modulusLength: 2048,
  privateKeyEncoding: { type: "pkcs1", format: "pem" },
  publicKeyEncoding: { type: "spki", format: "pem" },
}).privateKey;

/** A real SSH server that accepts one user key, runs commands in a box, and records its requests. */
export class Sshd {
  readonly commands: string[] = [];
  readonly connections: Connection[] = [];
  readonly hostKey = newKey();
  /** Overrides the destination of forwarded connections. */
  forwardTo?: AddressInfo;
  readonly forwarded: string[] = [];
  private readonly server: Server;

  constructor(box: Box, userKey: string) {
    const wanted = publicHalf(userKey).wire;
    this.server = new Server({ hostKeys: [this.hostKey, rsaKey] }, (connection) => {
      this.connections.push(connection);
      connection.on("error", () => undefined);
      connection.on("authentication", (attempt) => {
        if (attempt.method === "publickey" && attempt.key.data.equals(wanted)) attempt.accept();
        else attempt.reject(["publickey"]);
      });
      let sessions = 0;
      connection.on("session", (accept, reject) => {
        // OpenSSH's default for MaxSessions.
        if (sessions === 10) return void reject();
        sessions++;
        accept()
          .once("close", () => sessions--)
          .on("exec", (acceptCommand, _reject, { command }) => {
            this.commands.push(command);
            run(box, command, acceptCommand());
          });
      });
      connection.on("tcpip", (accept, _reject, { destIP, destPort }) => {
        this.forwarded.push(`${destIP}:${destPort}`);
        const channel = accept();
        const socket = dial(this.forwardTo?.port ?? destPort, this.forwardTo?.address ?? destIP);
        socket.on("error", () => channel.close());
        channel.on("close", () => socket.destroy());
        channel.pipe(socket).pipe(channel);
      });
    });
  }

  async listen(host: string, port: number): Promise<AddressInfo> {
    await new Promise<void>((resolve, reject) => this.server.once("error", reject).listen(port, host, resolve));
    return this.server.address() as AddressInfo;
  }

  /** Resets every connection, as a rebooted machine would. */
  cut(): void {
    for (const connection of this.connections) (connection as unknown as { _sock: Socket })._sock.resetAndDestroy();
  }

  async end(): Promise<void> {
    for (const connection of this.connections) connection.end();
    await new Promise((resolve) => this.server.close(resolve));
  }
}

/** A guest with its own SSH server, recreated for each test of the suite. `said` collects its log lines. */
export class Reachable {
  box!: Box;
  sshd!: Sshd;
  said: string[] = [];
  session!: SshSessionSettings;
  private open: Reached[] = [];

  constructor(
    readonly address: string,
    readonly key = newKey(),
  ) {
    before(needsRoot);
    beforeEach(async () => {
      [this.box, this.said, this.open] = [new Box(), [], []];
      this.session = {
        run: "run-1",
        seconds: 5,
        access: { user: "root", privateKey: key },
        secrets: [],
        log: (line) => {
          this.said.push(line);
        },
      };
      await this.listen();
    });
    afterEach(async () => {
      this.open.forEach((each) => each.close());
      await this.sshd?.end();
      this.box?.end();
    });
  }

  async listen(): Promise<void> {
    this.sshd = new Sshd(this.box, this.key);
    await this.sshd.listen(this.address, 22);
  }

  async reach(pin?: string, more: Partial<SshSessionSettings> = {}): Promise<Reached> {
    const connection = await connectToGuest(
      { name: "db-1", address: this.address, pins: pin === undefined ? undefined : [pin] },
      { ...this.session, ...more },
    );
    this.open.push(connection);
    return connection;
  }
}

function run(box: Box, command: string, channel: ServerChannel): void {
  const [file, args] = box.inside("/bin/sh", "-c", command);
  const child = spawn(file, args);
  channel.pipe(child.stdin.on("error", () => undefined));
  child.stdout.pipe(channel, { end: false });
  child.stderr.pipe(channel.stderr, { end: false });
  child.on("close", (code, signal) => {
    if (code === null) channel.exit(signal!.slice(3));
    else channel.exit(code);
    channel.end();
  });
  channel.on("close", () => {
    child.stdout.destroy();
    child.kill();
  });
}
