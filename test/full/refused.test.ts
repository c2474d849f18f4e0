import { deepEqual, equal, ok } from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { inspect } from "node:util";
import * as sshpk from "sshpk";
import { down, fillDisk, folder as devcloud, delayBoots, reserve, startService, stopService, up } from "../../devcloud";
import { members } from "../../demo/members";
import { stack, type Stack } from "../../demo/stack";
import { engine } from "../../tools/engine";
import { Cloud, rootOnly, until } from "../devcloud/cloud";
import { sshTo } from "../devcloud/servers";

const folder = `${devcloud}.refused`;
const quiet = () => undefined;

/** A request that is refused, and the expected output. `…` stands for IDs, addresses, keys and versions. */
interface Refusal {
  /** The arguments that differ from those of a valid cluster. */
  change?: Record<string, unknown>;
  says: string[];
  /** The test's title. Defaults to the change. */
  what?: string;
  /** All clusters of the program, if it has other clusters than the default one. */
  clusters?: [name: string, change: object][];
  /** Prepares the cloud for the test. May return a function that undoes this. */
  given?: () => Promise<unknown>;
}

const named = ({ what, change }: Pick<Refusal, "what" | "change">): string =>
  what ?? inspect(change, { breakLength: Infinity });

/** Returns a pattern that matches this text literally on one line, with `…` as a wildcard. */
const pattern = (words: string): RegExp =>
  new RegExp(
    words
      .split("…")
      .map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, "\\$&"))
      .join(".*?"),
  );

/**
 * Tests at which stage each invalid request fails, and with which message. The same cluster is finally created
 * successfully. Mocha runs a suite's own tests before nested suites, so every test is in a nested suite.
 */
describe("requests that are refused", function () {
  this.timeout("10m");
  let begun = false;
  let release: () => void = () => undefined;
  let galera: Stack;
  let cloud: Cloud;
  let admin: Cloud;

  before(async function () {
    this.timeout("20m");
    rootOnly(this);
    begun = true;
    rmSync(folder, { recursive: true, force: true });
    const tools = await engine(quiet);
    release = await reserve((line) => console.log(`    ${line}`));
    // An earlier run may have left servers with the same names.
    await down(quiet);
    await up(quiet);
    galera = await stack(tools, join(__dirname, "refusals"), folder, "test");
    await galera.pulumi(["config", "set", "privateKeyFile", galera.keyFile]);
    [cloud, admin] = await Promise.all([Cloud.connect("devcloud"), Cloud.connect("devcloud-admin")]);
  });

  // This also runs after a failed setup. Servers and volumes are deleted with their cloud.
  after(async () => {
    if (!begun) return;
    await down(quiet);
    rmSync(folder, { recursive: true, force: true });
    release();
  });

  const risk = (members: number, what: string, name: string) =>
    `orders: members must be odd and at least 3; it is ${members}, so ${what}. To accept this risk, set allowUnsafe: ["${name}"]`;
  const name = (given: string) => ({
    what: `the name ${JSON.stringify(given)}`,
    clusters: [[given, {}]] as Refusal["clusters"],
    says: [
      `${given}: name must start with a letter and have at most 51 lower-case letters, digits and dashes, because it is used in host names; it is ${JSON.stringify(given)}`,
    ],
  });
  const key = "orders: access.privateKey must be an unencrypted private key in OpenSSH or PEM form";
  const copy = "remove the passphrase from a copy of the key with `ssh-keygen -p -N '' -f COPY`, and pass the copy";
  const quota = (needs: string) =>
    `members: cannot exceed the project's quota: the new members need ${needs}. Ask for a higher quota, or delete unused resources`;
  const encrypted = generateKeyPairSync("rsa", {
    modulusLength: 1024,
    publicKeyEncoding: { type: "spki", format: "pem" },
    privateKeyEncoding: { type: "pkcs1", format: "pem", cipher: "aes-256-cbc", passphrase: "of-the-key" },
  }).privateKey;

  const byPreview: Refusal[] = [
    { change: { members: 0 }, says: ["orders: members must be a whole number, at least 1; it is 0"] },
    { change: { members: -1 }, says: ["orders: members must be a whole number, at least 1; it is -1"] },
    { change: { members: 2.5 }, says: ["orders: members must be a whole number, at least 1; it is 2.5"] },
    { change: { members: "three" }, says: ['orders: members must be a whole number, at least 1; it is "three"'] },
    {
      change: { members: 1 },
      says: [risk(1, "losing the only server loses the whole cluster", "under-three-members")],
    },
    {
      change: { members: 2 },
      says: [risk(2, "if one member fails, the other loses quorum and stops too", "under-three-members")],
    },
    {
      change: { members: 4 },
      says: [
        risk(
          4,
          "the cluster tolerates no more failures than with 3, and an even network split stops both halves",
          "even-members",
        ),
      ],
    },
    ...["", "My_Orders", "o".repeat(52)].map(name),
    {
      what: "a name that another cluster of the program has",
      clusters: [
        ["orders", {}],
        ["orders", {}],
      ],
      says: [
        "Duplicate resource URN 'urn:pulumi:test::refusals::pulumi-openstack-datastores:index:GaleraCluster::orders'; try giving it a unique name",
      ],
    },
    {
      what: "a name whose keypair already exists outside the stack",
      given: () => keyPair("refusals-test-orders"),
      says: [
        "name: cannot create the keypair refusals-test-orders, because it already exists. It may belong to another cluster orders with the same project and stack names. Choose a different name. If nothing uses the keypair, delete it with `openstack keypair delete refusals-test-orders`",
      ],
    },
    { change: { volume: null }, says: ["orders: volume must be an object with size, type, keep; it is missing"] },
    {
      change: { volume: { size: 0 } },
      says: ["orders: volume.size must be a whole number of GiB, at least 1; it is 0"],
    },
    {
      change: { locality: "anti" },
      says: [
        'orders: locality must be one of affinity, anti-affinity, soft-affinity, soft-anti-affinity; it is "anti"',
      ],
    },
    {
      change: { allowedCidrs: ["192.0.2.0"] },
      says: ['orders: allowedCidrs.0 must be a CIDR, such as 192.0.2.0/24 or 2001:db8::/32; it is "192.0.2.0"'],
    },
    { what: "a key that is encrypted", change: { access: { privateKey: encrypted } }, says: [`${key}: ${copy}`] },
    {
      what: "a value that is not a private key",
      change: { access: { privateKey: "ssh-ed25519 AAAA" } },
      says: [
        `${key}: pass the full contents of the private key file, not its path or the public key. If the key has a passphrase, ${copy}`,
      ],
    },
    { change: { vendor: "oracle" }, says: ['vendor: must be "mariadb" or "percona"'] },
    {
      change: { gcacheSize: "2gb" },
      says: ['gcacheSize: must be a string in Galera\'s size notation, such as "512M" or "2G"'],
    },
    {
      change: { gcacheSize: "1025M" },
      says: [
        "orders: gcacheSize must be at most half of the volume, which also holds the data; it is 1025M of 2 GiB. Lower it, or raise volume.size",
      ],
    },
    {
      change: { version: "11" },
      says: [
        'version: must be a major version such as "10.11", as a string. Omit it to use the version that the image\'s package sources offer',
      ],
    },
    {
      change: { configuration: { wsrep_cluster_address: "gcomm://" } },
      says: [
        "configuration.wsrep_cluster_address: cannot be set, because the members rely on it to find each other. Remove it",
      ],
    },
    {
      change: { configuration: { binlog_format: "STATEMENT" } },
      says: ["configuration.binlog_format: cannot be set, because Galera needs row-based replication. Remove it"],
    },
    {
      change: { configuration: { "[client]": "" } },
      says: [
        "configuration.[client]: must be the name of a server option as written in an option file, such as max_connections",
      ],
    },
    {
      change: { configuration: { init_connect: "SET @a = 1,\n@b = 2" } },
      says: [
        "configuration.init_connect: cannot contain a NUL or a line break, because the database's tools would end the value there. Write it on one line",
      ],
    },
    {
      change: { configuration: { max_conections: 500 } },
      says: [
        "configuration.max_conections: is not a MariaDB setting. Did you mean max_connections? Correct the name or remove the setting",
      ],
    },
    {
      change: { flavor: "m1.huge" },
      says: [
        'flavor: cannot find the flavor "m1.huge" in this project. Run `openstack flavor list` to see the available ones',
      ],
    },
    {
      what: "a flavor that boots from a volume",
      change: { flavor: "m1.bare" },
      given: () => admin.post("compute", "/flavors", { flavor: { name: "m1.bare", ram: 512, vcpus: 1, disk: 0 } }),
      says: [
        "flavor: cannot use m1.bare, because it has no root disk and booting from a volume is not supported. Choose a flavor with a disk from `openstack flavor list`",
      ],
    },
    {
      change: { image: "debian-3" },
      says: [
        'image: cannot find the image "debian-3" in this project. Run `openstack image list` to see the available ones',
      ],
    },
    {
      change: { volume: { size: 2, type: "fsat" } },
      says: [
        'volume.type: cannot find the volume type "fsat". Run `openstack volume type list` to see the available ones',
      ],
    },
    {
      change: { network: "privat" },
      says: [
        'network: cannot find the network "privat" in this project. Run `openstack network list` to see the available ones',
      ],
    },
    {
      what: "a network of IPv6 only",
      change: { network: "six" },
      given: () => network("six", { ip_version: 6, cidr: "fd00:6::/64" }),
      says: ["network: cannot use the network six, because it has no IPv4 subnet and members communicate over IPv4"],
    },
    {
      change: { availabilityZones: ["az1", "az9"] },
      says: ["availabilityZones: cannot find the availability zone az9. The cloud's zones are az1, az2, az3"],
    },
    {
      what: "a quota of instances",
      given: () => limited("compute", "instances", 2),
      says: [quota("3 instances (2 of 2 left)")],
    },
    {
      what: "a quota of cores",
      given: () => limited("compute", "cores", 2),
      says: [quota("3 cores (2 of 2 left)")],
    },
    {
      what: "a quota of RAM",
      given: () => limited("compute", "ram", 6143),
      says: [quota("6144 MiB of RAM (6143 of 6143 left)")],
    },
    {
      what: "a quota of volumes",
      given: () => limited("block-storage", "volumes", 2),
      says: [quota("3 volumes (the limit is 2)")],
    },
    {
      what: "a quota of gigabytes",
      given: () => limited("block-storage", "gigabytes", 5),
      says: [quota("6 GiB of volumes (the limit is 5)")],
    },
    { what: "a quota of ports", given: () => limited("network", "port", 2), says: [quota("3 ports (the limit is 2)")] },
  ];

  describe("by the preview", () => {
    for (const refusal of byPreview)
      it(named(refusal), async () => {
        const printed = await refused(refusal, ["up", "--yes"]);
        ok(!printed.includes("Updating ("), `it went beyond the preview:\n${printed}`);
      });
  });

  describe("without a preview too", () => {
    it("reports all problems at once, before anything is created", async () => {
      await refused(
        {
          change: {
            vendor: "oracle",
            configuration: { datadir: "/data" },
            rootPassword: "short",
            flavor: "m1.huge",
            image: "debian-3",
            network: "privat",
            availabilityZones: ["az9"],
          },
          says: [
            "vendor: must be",
            "configuration.datadir: cannot be set, because server starts and state transfers expect the data where this package puts it",
            "rootPassword: must have 8 to 200 characters and contain no NUL",
            'flavor: cannot find the flavor "m1.huge"',
            'image: cannot find the image "debian-3"',
            'network: cannot find the network "privat"',
            "availabilityZones: cannot find the availability zone az9",
          ],
        },
        ["up", "--yes", "--skip-preview"],
      );
      deepEqual(await made(), []);
    });
  });

  describe("by the cloud, while it creates the resources", () => {
    for (const refusal of [
      {
        what: "a network without port security",
        change: { network: "open" },
        given: () => network("open", { ip_version: 4, cidr: "198.18.250.0/24" }, { port_security_enabled: false }),
        says: ["Port security must be enabled and port must have an IP address in order to use security groups"],
      },
      {
        what: "strict anti-affinity over more members than hosts",
        change: { locality: "anti-affinity", availabilityZones: ["az3"] },
        says: [
          'orders: locality anti-affinity needs a separate host for each of its 3 members, which only the cloud\'s administrators can verify. If a server ends up in ERROR and `openstack server show` reports "No valid host was found", ask for more hosts, then run `pulumi refresh` and `pulumi up`. Alternatively, reduce `members`, or run `pulumi destroy` and start over with soft-anti-affinity',
          "Error waiting for instance (…) to become ready: unexpected state 'ERROR', wanted target 'ACTIVE'",
        ],
      },
    ] as Refusal[])
      it(`${named(refusal)}; a destroy leaves nothing`, async () => {
        try {
          await refused(refusal, ["up", "--yes", "--skip-preview"]);
        } finally {
          await galera.pulumi(["destroy", "--yes", "--skip-preview"]);
        }
        deepEqual(await made(), []);
      });
  });

  const wayBack =
    "Way forward: start the server, fix its network, attach its volume or get its database to respond, then run `pulumi up` again";
  const keptOut = (member: string) =>
    `${member} is unreachable (waited 180 s for SSH to ${member} (…); last seen: All configured authentication methods failed. Check that access.user is the image's default user, and that the server was created with the public key of access.privateKey)`;
  /** Contains every character that could end a value in an option file. */
  const statement = `SET @a = "it's 50 % off; # \\\\ [client]", @b = 'two'`;
  const onGuests: Refusal[] = [
    {
      what: "a host key that is not the guest's",
      change: { access: { hostKeys: { "orders-2": sshpk.generatePrivateKey("ed25519").toPublic().toString("ssh") } } },
      says: [
        "refused: cannot change the cluster while the state of a member or its volume is unknown. Seen: orders-2 is unreachable (orders-2 (…) shows the host key SHA256:…, expected SHA256:…: either another machine has this address, or the host keys were regenerated. " +
          `If the change is expected, set the new key in access.hostKeys). ${wayBack}`,
      ],
    },
    {
      what: "a user that every guest rejects, and a guest that never answers",
      change: { access: { user: "nobody" } },
      given: () => never("orders-3"),
      says: [
        `refused: cannot change the cluster while the state of a member or its volume is unknown. Seen: ${keptOut("orders-1")}; ${keptOut("orders-2")}; orders-3 is unreachable (waited 18… s for SSH to orders-3 (…); last seen: …. ` +
          `Check that this machine can reach port 22 of the server (access.allowedCidrs, routes), or set access.bastion. Run \`openstack console log show\` to see whether the server booted). ${wayBack}`,
      ],
    },
    {
      what: "packages that no source offers",
      given: async () => {
        await stopService("package-cache");
        return () => startService("package-cache");
      },
      says: [
        "install orders-1: could not install mariadb-server, galera-4, mariadb-backup…: …E: …. Way forward: make sure that orders-1 can reach a package source that has them (check there with `sudo apt-get update && apt-cache policy mariadb-server galera-4 mariadb-backup…`), then run `pulumi up` again",
      ],
    },
    {
      change: { version: "11.4" },
      says: [
        "install orders-1: refused: cannot use a major version of the database other than the cluster's `version`. Seen: orders-1 is offered MariaDB 1:10.11.…, but 11.4 is required. " +
          "Way forward: set `image` to an image whose package sources offer that version. Or set `version` to the version that the image offers. For a new cluster, you can also omit `version`.",
      ],
    },
    {
      change: { configuration: { no_such_option: "1" } },
      says: [
        "configure orders-1: MariaDB on orders-1 would not start with this configuration: unknown variable 'no_such_option=1'. Fix it in `configuration`",
      ],
    },
    {
      what: "a disk that is full",
      change: { configuration: { init_connect: statement } },
      given: () => full("orders-3"),
      says: [
        "join orders-3: MariaDB failed to start on orders-3: …. Its volume is full: … MiB. Way forward: find large files with `sudo du -xh --max-depth=2 /var/lib/datastore`. Free some space, then run `pulumi up` again",
      ],
    },
  ];

  describe("by a run that observes its guests, after which the next run continues", () => {
    for (const refusal of onGuests) it(named(refusal), () => refused(refusal, ["up", "--yes", "--skip-preview"]));
  });

  describe("no longer, once all problems are fixed", () => {
    it("creates a cluster with exactly the given options", async () => {
      await spec([["orders", { configuration: { init_connect: statement } }]]);
      await galera.pulumi(["up", "--yes", "--skip-preview"]);
      const cluster = await members(galera);
      try {
        for (const each of cluster.names)
          equal(
            await cluster.sql(
              each,
              "SELECT VARIABLE_VALUE, HEX(@@init_connect) FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'wsrep_cluster_size'",
            ),
            `3\t${Buffer.from(statement).toString("hex").toUpperCase()}`,
          );
      } finally {
        cluster.close();
      }
    });
  });

  describe("by the preview, for a running cluster", () => {
    const options = { configuration: { init_connect: statement } };
    for (const refusal of [
      {
        what: "a volume that is smaller than before",
        change: { ...options, volume: { size: 1, keep: false } },
        says: [
          "volume.size: the existing resources were created with 2, and changing it would shrink volumes, which OpenStack does not support. Revert the change",
        ],
      },
      {
        what: "a new zone without `replace`",
        change: { ...options, availabilityZones: ["az2"] },
        says: ["availabilityZones: cannot move members automatically, because they must be replaced one at a time: "],
      },
    ])
      it(named(refusal), () => refused(refusal, ["preview"]));
  });

  describe("never for a destroy", () => {
    it("leaves nothing in the cloud", async () => {
      await galera.pulumi(["destroy", "--yes", "--skip-preview"]);
      deepEqual(await made(), []);
    });
  });

  /** Runs Pulumi, checks that it fails with the expected messages, and returns its output. */
  async function refused(
    { change = {}, clusters = [["orders", change]], given, says }: Refusal,
    command: string[],
  ): Promise<string> {
    await spec(clusters);
    const takeBack = await given?.();
    try {
      const { exitCode, all = "" } = await galera.pulumi(command, { reject: false, all: true });
      ok(exitCode !== 0, `it was not refused:\n${all}`);
      for (const words of says) ok(pattern(words).test(all), `it does not say "${words}":\n${all}`);
      return all;
    } finally {
      if (typeof takeBack === "function") await takeBack();
    }
  }

  async function spec(clusters: [name: string, change: object][]): Promise<void> {
    // Pass the value on standard input, so that no key appears in the process list.
    await galera.pulumi(["config", "set", "--plaintext", "clusters"], {
      stdin: "pipe",
      input: JSON.stringify(clusters),
    });
  }

  /** Lists the cluster's resources in the cloud. */
  async function made(): Promise<string[]> {
    const lists = [
      ["compute", "/servers", "servers"],
      ["compute", "/os-keypairs", "keypairs"],
      ["compute", "/os-server-groups", "server_groups"],
      ["block-storage", "/volumes", "volumes"],
      ["network", "/ports", "ports"],
      ["network", "/security-groups", "security_groups"],
    ] as const;
    const all = await Promise.all(
      lists.map(async ([service, path, list]) =>
        (await cloud.get<Record<string, { name?: string; keypair?: { name: string } }[]>>(service, path))[list]!.map(
          (each) => `${list} ${each.name ?? each.keypair?.name}`,
        ),
      ),
    );
    return all.flat().filter((each) => each.includes("orders"));
  }

  /** Sets a quota of the project. */
  async function limited(
    service: "compute" | "block-storage" | "network",
    what: string,
    most: number,
  ): Promise<() => Promise<unknown>> {
    const [kind, path] =
      service === "network"
        ? ["quota", `/quotas/${cloud.who.project.id}`]
        : ["quota_set", `/os-quota-sets/${cloud.who.project.id}`];
    const set = (limit: number) => admin.put(service, path!, { [kind!]: { [what]: limit } });
    const before = (await admin.get<Record<string, Record<string, number>>>(service, path!))[kind!]![what]!;
    await set(most);
    return () => set(before);
  }

  async function network(called: string, subnet: object, more: object = {}): Promise<void> {
    const made = await cloud.post<{ network: { id: string } }>("network", "/networks", {
      network: { name: called, ...more },
    });
    await cloud.post("network", "/subnets", { subnet: { network_id: made.network.id, enable_dhcp: false, ...subnet } });
  }

  async function keyPair(called: string): Promise<() => Promise<unknown>> {
    await cloud.post("compute", "/os-keypairs", {
      keypair: { name: called, public_key: sshpk.generatePrivateKey("ed25519").toPublic().toString("ssh") },
    });
    return () => cloud.delete("compute", `/os-keypairs/${called}`);
  }

  /** Reboots a server into a boot that never finishes. Returns a function that reboots it normally. */
  async function never(called: string): Promise<() => Promise<unknown>> {
    await delayBoots("never");
    try {
      await reboot(called);
    } finally {
      await delayBoots(0);
    }
    return () => reboot(called);
  }

  async function reboot(called: string): Promise<void> {
    const { id } = await server(called);
    await cloud.post("compute", `/servers/${id}/action`, { reboot: { type: "HARD" } });
    await until(`${called} to be ACTIVE`, async () => (await server(called)).status === "ACTIVE");
  }

  /** Fills a member's volume, so that MariaDB has no space for a state transfer. */
  async function full(called: string): Promise<() => Promise<unknown>> {
    await on(called, "sudo install -d -o mysql -g mysql -m 700 /var/lib/datastore/mysql");
    await fillDisk(called, "/var/lib/datastore");
    return () => on(called, "sudo rm /var/lib/datastore/filler");
  }

  const on = async (called: string, command: string) =>
    sshTo(Object.values((await server(called)).addresses).flat()[0]!.addr, galera.keyFile, command);

  async function server(
    called: string,
  ): Promise<{ id: string; status: string; addresses: Record<string, { addr: string }[]> }> {
    const { servers } = await cloud.get<{ servers: (Awaited<ReturnType<typeof server>> & { name: string })[] }>(
      "compute",
      "/servers/detail",
    );
    return servers.find((each) => each.name === called)!;
  }
});
