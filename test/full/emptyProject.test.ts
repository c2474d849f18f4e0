import { deepEqual, doesNotMatch, equal, match, notEqual } from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { checkServerIdentity, type TLSSocket } from "node:tls";
import execa from "execa";
import { createConnection } from "mysql2/promise";
import type { Stack } from "../../demo/stack";
import { Cloud, until } from "../devcloud/cloud";
import { useExample } from "../harness/example";
import { inOrder } from "../support/inOrder";

describe("the example for an empty project", function () {
  this.timeout("15m");
  inOrder(this);
  let example: Stack;

  const cli = (command: string, ...args: string[]) =>
    execa(
      "node",
      [join(__dirname, "../../dist/cli/main.js"), command, "--cwd", example.program, "--stack", "test", ...args],
      {
        env: example.env,
        extendEnv: false,
      },
    );

  useExample("empty-project", "test", async (stack) => {
    example = stack;
    // This project has no network of its own.
    example.env.OS_CLOUD = "devcloud-other";
    const { stdout: publicKey } = await execa("ssh-keygen", ["-y", "-f", example.keyFile]);
    await example.pulumi(["config", "set", "bastionPublicKey", publicKey]);
    await example.pulumi(["config", "set", "cidr", "198.18.200.0/24"]);
    await example.pulumi(["config", "set", "deletionProtection", "false"]);
    await example.pulumi(["config", "set", "--secret", "bastionPrivateKey"], {
      stdin: "pipe",
      input: readFileSync(example.keyFile, "utf8"),
    });
  });

  it("previews the cluster's steps and rules before its network exists", async () => {
    const { stdout } = await example.pulumi(["preview"]);
    match(stdout, /\[orders\] bootstrap orders-1/);
    match(stdout, /orders-ssh-198.18.200.0\/24 create/);
    match(stdout, /orders-clients-group-1 create/);
  });

  it("creates everything in one update, and then previews no change", async () => {
    await example.pulumi(["up", "--yes"]);
    equal((await example.pulumi(["stack", "output", "status"])).stdout, "ready");
    await example.pulumi(["preview", "--refresh", "--expect-no-changes"]);
  });

  it("reaches the members through the bastion with the generated key", async () => {
    match((await cli("status")).stdout, /orders-3/);
    equal((await cli("ssh", "orders-2", "--", "hostname")).stdout, "orders-2");
  });

  it("adds an endpoint with a floating IP and a DNS name, which follow the address to another member", async () => {
    const file = join(example.program, "index.ts");
    const floatingIp = 'export const { address } = new networking.FloatingIp("orders", { pool: externalNetwork });';
    const endpoint =
      'endpoint: { floatingIp: address, names: ["orders.example.org"] }, allowedCidrs: ["198.18.0.0/15"],';
    writeFileSync(file, readFileSync(file, "utf8").replace(/const orders = .*/, `${floatingIp}\n$& ${endpoint}`));
    doesNotMatch((await example.pulumi(["up", "--yes"])).stdout, /restart|replace/);
    await example.pulumi(["preview", "--refresh", "--expect-no-changes"]);
    const outputs = JSON.parse((await example.pulumi(["stack", "output", "--json", "--show-secrets"])).stdout);

    async function findHolder(): Promise<string> {
      const { address: host, rootPassword: password, caCertificate: ca } = outputs;
      const client = await createConnection({ host, user: "root", password, ssl: { ca }, connectTimeout: 3000 });
      const socket = (client as unknown as { connection: { stream: TLSSocket } }).connection.stream;
      const certificate = socket.getPeerCertificate();
      const [rows] = await client.query("SELECT @@wsrep_node_name AS name").finally(() => client.destroy());
      for (const name of [host, "orders.example.org"]) equal(checkServerIdentity(name, certificate), undefined);
      return (rows as { name: string }[])[0]!.name;
    }
    const holder = await findHolder();
    await cli("ssh", holder, "--", "sudo systemctl restart mariadb");
    notEqual(await findHolder(), holder);
    await until("a healthy cluster", () => cli("status"), 120);
  });

  it("leaves no network or server behind", async () => {
    await example.pulumi(["destroy", "--yes", "--skip-preview"]);
    const cloud = await Cloud.connect("devcloud-other");
    deepEqual(await cloud.get("compute", "/servers"), { servers: [] });
    deepEqual(await cloud.get("network", "/networks?router:external=false"), { networks: [] });
  });
});
