import { deepEqual, equal, match } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import execa from "execa";
import type { Stack } from "../../demo/stack";
import { Cloud } from "../devcloud/cloud";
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

  it("leaves no network or server behind", async () => {
    await example.pulumi(["destroy", "--yes", "--skip-preview"]);
    const cloud = await Cloud.connect("devcloud-other");
    deepEqual(await cloud.get("compute", "/servers"), { servers: [] });
    deepEqual(await cloud.get("network", "/networks?router:external=false"), { networks: [] });
  });
});
