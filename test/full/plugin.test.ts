import { deepEqual, equal, match, notEqual } from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import execa from "execa";
import { folder as devcloud, up } from "../../devcloud";
import { stack, type Stack } from "../../demo/stack";
import { engine } from "../../tools/engine";
import { inOrder } from "../support/inOrder";
import { Cloud, rootOnly, until } from "../devcloud/cloud";

const folder = `${devcloud}.plugin`;
const quiet = () => undefined;

interface Outputs {
  address: string;
  id: string;
  device: string;
}

/**
 * Tests that the OpenStack plugin, run by the real engine, creates resources and reads them back unchanged. The tests
 * depend on their order.
 */
describe("the OpenStack plugin on a devcloud", function () {
  this.timeout("10m");
  inOrder(this);
  let plugin: Stack;
  let cloud: Cloud;
  let first: Outputs;

  before(async function () {
    rootOnly(this);
    const [tools] = await Promise.all([engine(quiet), up(quiet)]);
    rmSync(folder, { recursive: true, force: true });
    plugin = await stack(tools, join(__dirname, "program"), folder, "test");
    cloud = await Cloud.connect("devcloud");
    await execa("sh", ["-c", `ssh-keygen -y -f ${plugin.keyFile} >${plugin.keyFile}.pub`]);
    await set("publicKey", readFileSync(`${plugin.keyFile}.pub`, "utf8").trim());
  });

  after(async () => {
    if (!plugin) return;
    await plugin.pulumi(["destroy", "--yes", "--skip-preview"]);
    rmSync(folder, { recursive: true, force: true });
  });

  it("makes one of each resource, and the server answers on its floating IP", async () => {
    await pulumiUp();
    first = await outputs();
    equal(await until("SSH", () => ssh(`hostname; readlink -e ${first.device}`)), "own\n/dev/vdb");
  });

  it("has nothing to do after that, nor after a refresh", async () => {
    await pulumiUp("--expect-no-changes");
    await plugin.pulumi(["refresh", "--yes", "--skip-preview", "--expect-no-changes"]);
    await plugin.pulumi(["preview", "--expect-no-changes"]);
  });

  it("updates resources in place where possible", async () => {
    await set("description", "after");
    await set("size", "2");
    await pulumiUp();
    // Not at once: while Nova resizes a server, Cinder holds its volumes as reserved, and the plugin gives up on them.
    await set("flavor", "m1.small");
    await pulumiUp();
    deepEqual(await outputs(), first);
    equal(await until("SSH", () => ssh(`sudo blockdev --getsize64 ${first.device}`)), `${2 * 2 ** 30}`);
    const { server } = await cloud.get<{ server: { status: string; flavor: { original_name: string } } }>(
      "compute",
      `/servers/${first.id}`,
    );
    deepEqual([server.status, server.flavor.original_name], ["ACTIVE", "m1.small"]);
    await plugin.pulumi(["preview", "--refresh", "--expect-no-changes"]);
  });

  it("rebuilds the server for a new image", async () => {
    await set("image", "debian-13");
    await pulumiUp();
    equal((await outputs()).id, first.id);
    equal(await until("SSH", () => ssh(". /etc/os-release; echo $VERSION_CODENAME")), "trixie");
  });

  it("replaces what cannot be changed", async () => {
    await set("zone", "az3");
    await set("image", "debian-12");
    match((await plugin.pulumi(["preview"])).stdout, /openstack:compute:Instance own replace/);
    await pulumiUp();
    notEqual((await outputs()).id, first.id);
    equal(await until("SSH", () => ssh(`hostname; readlink -e ${first.device}`)), "own\n/dev/vdb");
  });

  it("detects changes made outside Pulumi", async () => {
    await cloud.delete("compute", `/servers/${(await outputs()).id}`);
    await until(
      "the server to go",
      async () => (await cloud.get<{ servers: unknown[] }>("compute", "/servers?name=^own$")).servers.length === 0,
    );
    await plugin.pulumi(["refresh", "--yes", "--skip-preview"]);
    match((await plugin.pulumi(["preview"])).stdout, /openstack:compute:Instance own create/);
  });

  it("leaves nothing when it is destroyed", async () => {
    await plugin.pulumi(["destroy", "--yes", "--skip-preview"]);
    const named = async (service: string, path: string, list: string) =>
      (await cloud.get<Record<string, { name?: string; keypair?: { name: string } }[]>>(service, path))[list]!.filter(
        (each) => (each.name ?? each.keypair?.name) === "own",
      );
    for (const [service, path, list] of [
      ["compute", "/servers", "servers"],
      ["compute", "/os-keypairs", "keypairs"],
      ["compute", "/os-server-groups", "server_groups"],
      ["block-storage", "/volumes", "volumes"],
      ["network", "/ports", "ports"],
      ["network", "/networks", "networks"],
      ["network", "/routers", "routers"],
      ["network", "/security-groups", "security_groups"],
    ] as const)
      deepEqual(await named(service, path, list), [], path);
    deepEqual((await cloud.get<{ floatingips: unknown[] }>("network", "/floatingips")).floatingips, []);
  });

  const set = (key: string, value: string) => plugin.pulumi(["config", "set", key, value]);
  const pulumiUp = (...options: string[]) => plugin.pulumi(["up", "--yes", "--skip-preview", ...options]);
  const outputs = async () => JSON.parse((await plugin.pulumi(["stack", "output", "--json"])).stdout) as Outputs;
  const ssh = async (command: string) => {
    const options = [
      "StrictHostKeyChecking=no",
      "UserKnownHostsFile=/dev/null",
      "ConnectTimeout=3",
      "LogLevel=ERROR",
    ].flatMap((option) => ["-o", option]);
    return (await execa("ssh", ["-i", plugin.keyFile, ...options, `debian@${first.address}`, command])).stdout;
  };
});
