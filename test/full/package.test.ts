import { deepEqual, equal, match, ok } from "node:assert/strict";
import { existsSync, lstatSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parse } from "yaml";
import { name, version } from "../../package.json";
import { cloudsYaml, down, folder as devcloud, reserve, up } from "../../devcloud";
import { Cloud, rootOnly } from "../devcloud/cloud";
import { inOrder } from "../support/inOrder";
import { ofProject, project, type Program } from "../package/project";
import { exported, real, states } from "../package/stored";

const root = dirname(dirname(__dirname));
const quiet = () => undefined;

/**
 * A network's name is looked up in the cloud. For members that are there it need not be found, so the stored state is
 * previewed without a cloud.
 */
const index = `const pulumi = require("@pulumi/pulumi");
const { GaleraCluster } = require("pulumi-openstack-datastores");

const config = new pulumi.Config();

const { endpoints, connectionString, rootPassword, caCertificate, plan, status } = new GaleraCluster("orders", {
  members: 3,
  vendor: "mariadb",
  flavor: "m1.small",
  image: "debian-12",
  network: "private",
  volume: { size: 1, keep: false },
  access: { user: "debian", privateKey: config.requireSecret("privateKey") },
  deletionProtection: config.getBoolean("deletionProtection"),
});

module.exports = { endpoints, connectionString, rootPassword, caCertificate, plan, status };
`;

/**
 * Tests the package as a user installs it. Only the engine and the cloud come from this repository. The tests depend on
 * their order.
 */
describe("the published package, in an empty project and on a devcloud", function () {
  before(function () {
    rootOnly(this);
  });
  ofProject(this);
  this.timeout("20m");
  inOrder(this);
  let shop: Program;
  let release: (() => void) | undefined;

  before(async () => {
    release = await reserve((line) => console.log(`    ${line}`));
    // An earlier run or a kept demo may have left servers with the same names.
    await down(quiet);
    await up(quiet);
    const files = { "package.json": '{ "main": "index.js" }', "index.js": index };
    shop = await (await project()).program("shop", files, { OS_CLIENT_CONFIG_FILE: cloudsYaml, OS_CLOUD: "devcloud" });
  });

  after(async () => {
    if (!release) return;
    // Servers and volumes go with their cloud, also those of a cluster that a failed test left protected.
    await down(quiet);
    release();
  });

  it("is installed as a folder, not a link, and provides the module that states refer to", async () => {
    const installed = join((await project()).folder, "node_modules", name);
    ok(lstatSync(installed).isDirectory());
    const { stdout } = await shop.run("node", ["--print", `require.resolve("${name}/provider")`]);
    equal(stdout, join(realpathSync(installed), "dist/provider/lifecycle.js"));
  });

  it("previews a cluster", async () =>
    match((await shop.pulumi(["preview"])).stdout, /\[orders\] verify orders-1 orders-2 orders-3[^]*\+ 25 to create/));

  it("brings it up, and what belongs to it", async () => {
    await shop.pulumi(["up", "--yes", "--skip-preview"]);
    const members = ["orders-1", "orders-2", "orders-3"];
    deepEqual(await made(), {
      servers: members,
      volumes: members,
      ports: members,
      keypairs: ["shop-dev-orders"],
      server_groups: ["orders"],
      security_groups: ["default", "orders"],
    });
  });

  it("has nothing to do after that", () => shop.pulumi(["preview", "--expect-no-changes"]));

  it("reports with its `status` command that all members are healthy", async () =>
    match(
      (await shop.run("npx", ["--no-install", name, "status"])).stdout,
      /^orders \(galera, 3 members\)$[^]*^all healthy$/m,
    ));

  it("stores only references to its code in the state, and no local paths, cloud credentials or passwords", async () => {
    const state = await exported(shop);
    const { resources } = (JSON.parse(state) as { deployment: { resources: { inputs?: { __provider?: string } }[] } })
      .deployment;
    const texts = ["serialized.requirements.txt", "serialized.txt"].map((file) =>
      readFileSync(join(__dirname, "../provider", file), "utf8"),
    );
    deepEqual(
      resources.flatMap(({ inputs }) => inputs?.__provider ?? []),
      texts,
    );
    const { clouds } = parse(readFileSync(cloudsYaml, "utf8")) as {
      clouds: { devcloud: { auth: { auth_url: string; password: string } } };
    };
    const { auth_url, password } = clouds.devcloud.auth;
    const { stdout: rootPassword } = await shop.pulumi(["stack", "output", "rootPassword", "--show-secrets"]);
    const foreign = { root, devcloud, project: (await project()).folder, auth_url, password, rootPassword };
    // Compare names instead of values, because a failure prints them.
    deepEqual(
      Object.entries(foreign)
        .filter(([, words]) => state.includes(words))
        .map(([what]) => what),
      [],
    );
    if (process.env.GOLDEN && !existsSync(stored("json"))) store(state);
  });

  it("deletes everything once deletion protection is off", async () => {
    await shop.pulumi(["config", "set", "deletionProtection", "false"]);
    await shop.pulumi(["up", "--yes", "--skip-preview"]);
    await shop.pulumi(["destroy", "--yes", "--skip-preview"]);
    deepEqual(await made(), {
      servers: [],
      volumes: [],
      ports: [],
      keypairs: [],
      server_groups: [],
      security_groups: ["default"],
    });
  });

  it("has a stored copy of this state for testing later versions", () =>
    ok(existsSync(stored("json")), "GOLDEN=1 npx mocha test/full/package.test.ts stores it"));

  const stored = (more: string) => join(states, version, `${real}.${more}`);
  const store = (state: string) => {
    mkdirSync(join(states, version), { recursive: true });
    writeFileSync(stored("js"), index);
    writeFileSync(stored("json"), state);
  };

  /** The names of what the project has in the cloud, which is this test's alone. */
  async function made(): Promise<Record<string, string[]>> {
    const cloud = await Cloud.connect("devcloud");
    const names = async (service: string, path: string, list: string) => {
      const { [list]: found = [] } = await cloud.get<Record<string, { name?: string; keypair?: { name: string } }[]>>(
        service,
        path,
      );
      return found.map((each) => (each.name ?? each.keypair?.name)!).sort();
    };
    return Object.fromEntries(
      await Promise.all(
        (
          [
            ["compute", "/servers", "servers"],
            ["block-storage", "/volumes", "volumes"],
            ["network", "/ports", "ports"],
            ["compute", "/os-keypairs", "keypairs"],
            ["compute", "/os-server-groups", "server_groups"],
            ["network", "/security-groups", "security_groups"],
          ] as const
        ).map(async ([service, path, list]) => [list, await names(service, path, list)]),
      ),
    );
  }
});
