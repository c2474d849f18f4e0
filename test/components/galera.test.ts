import { deepEqual, doesNotMatch, equal, match, ok, rejects } from "node:assert/strict";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { runtime } from "@pulumi/pulumi";
import fc from "fast-check";
import { golden } from "../support/goldens";
import type { GaleraCluster } from "../../components";
import { buildConnectionStrings } from "../../components/galera";
import { caBundleOf } from "../../components/outputs";
import * as sshpk from "sshpk";
import { answerOf, galera, privateKey, program, settled, type Registered } from "./program";

type Run = Awaited<ReturnType<typeof program<GaleraCluster>>>;
type Output =
  | "members"
  | "addresses"
  | "endpoints"
  | "connectionString"
  | "connectionStrings"
  | "rootPassword"
  | "plan"
  | "status"
  | "serverGroupId"
  | "securityGroupId"
  | "topology"
  | "caCertificate";

const of = (registered: Registered[], type: string) => registered.filter((each) => each.type.endsWith(`:${type}`));
const lines = (registered: Registered[]) =>
  registered
    .map(({ type, name, parent, options }) =>
      [
        `${type} ${name} <- ${parent || "nothing"}`,
        ...Object.entries(options).flatMap(([key, value]) =>
          value === true ? [`  ${key}`] : value === false || value.length === 0 ? [] : [`  ${key}: ${value.join(" ")}`],
        ),
      ].join("\n"),
    )
    .join("\n");

const publicKey = sshpk.parsePrivateKey(privateKey).toPublic().toString("ssh");

describe("GaleraCluster", () => {
  // Tests of the same program share one run of it.
  let least: Run;
  let most: Run;
  before(async () => {
    least = await program(() => galera());
    most = await program(() =>
      galera({
        members: 5,
        version: "10.11",
        configuration: { max_connections: "500" },
        rootPassword: "s3cr3t-pass-w0rd",
        formerPasswords: ["f0rmer-pass-w0rd"],
        volume: { size: 7, type: "fast", keep: false },
        locality: "anti-affinity",
        availabilityZones: ["az1", "az2"],
        allowedCidrs: ["192.0.2.0/24", "2001:db8::/32"],
        access: { user: "debian", privateKey, allowedCidrs: ["198.51.100.7/32"] },
        memberOverrides: {
          "orders-2": { flavor: "m1.large", networks: ["storage", "backup"] },
          "orders-3": { zone: "az9" },
        },
      }),
    );
  });
  const inputs = (run: Run, type: string) => of(run.registered, type).map((each) => each.inputs);
  const asked = (run: Run, question: string) =>
    run.invoked.filter(({ token }) => token.endsWith(`:${question}`)).map((each) => each.inputs);

  it("registers these resources under stable names", () =>
    golden(join(__dirname, "galera.resources"), `${lines(least.registered)}\n`));

  it("with all options it registers these too", () => {
    deepEqual(
      most.registered.filter(({ type }) => /:(Port|SecGroupRule)$/.test(type)).map(({ name }) => name),
      [
        "orders-1",
        "orders-2",
        "orders-2-nic-2",
        "orders-2-nic-3",
        "orders-3",
        "orders-4",
        "orders-5",
        "orders-clients-192.0.2.0/24",
        "orders-clients-2001:db8::/32",
        "orders-members",
        "orders-ssh-198.51.100.7/32",
      ],
    );
  });

  describe("servers", () => {
    it("are assigned to zones round-robin, unless a member overrides its zone", () => {
      deepEqual(
        inputs(most, "Instance").map(({ availabilityZone }) => availabilityZone),
        ["az1", "az2", "az9", "az2", "az1"],
      );
      deepEqual(
        inputs(least, "Instance").map(({ availabilityZone }) => availabilityZone),
        [undefined, undefined, undefined],
      );
    });

    it("get their overridden flavor and all their networks", () => {
      const servers = inputs(most, "Instance");
      deepEqual(
        servers.map(({ flavorName }) => flavorName),
        ["m1.small", "m1.large", "m1.small", "m1.small", "m1.small"],
      );
      deepEqual(servers[0].networks, [{ port: "Port-orders-1" }]);
      deepEqual(servers[1].networks, [
        { port: "Port-orders-2" },
        { port: "Port-orders-2-nic-2" },
        { port: "Port-orders-2-nic-3" },
      ]);
      deepEqual(
        asked(most, "getNetwork")
          .map(({ name }) => name)
          .sort(),
        ["backup", "private", "storage"],
      );
    });

    it("belong to one group of the wanted locality, and get the public half of the key", () => {
      deepEqual(
        [inputs(least, "ServerGroup")[0].policies, inputs(most, "ServerGroup")[0].policies],
        [["soft-anti-affinity"], ["anti-affinity"]],
      );
      deepEqual(
        inputs(least, "Instance").map(({ schedulerHints }) => schedulerHints),
        Array(3).fill([{ group: "ServerGroup-orders" }]),
      );
      match(inputs(least, "Keypair")[0].publicKey, /^ecdsa-sha2-nistp256 AAAA/);
    });

    it("are on the network of that name, or of that id", async () => {
      const id = "0b7e3c8e-3a57-4b07-8d4c-8a3a9a3f9d10";
      const run = await program(() => galera({ network: id }));
      deepEqual(asked(run, "getNetwork"), [{ networkId: id }]);
      deepEqual(
        inputs(run, "Port").map(({ networkId }) => networkId),
        [id, id, id],
      );
      deepEqual(
        inputs(least, "Port").map(({ networkId }) => networkId),
        Array(3).fill("id-of-private"),
      );
    });
  });

  it("need no quota lookups once they exist, unless they change", async () => {
    const urn =
      "urn:pulumi:test::shop::pulumi-openstack-datastores:index:GaleraCluster$pulumi-nodejs:dynamic/datastores:Cluster::orders";
    const { members, servers, owner } = of(least.registered, "Cluster")[0]!.inputs;
    const state = { [urn]: { type: "pulumi-nodejs:dynamic/datastores:Cluster", outputs: { members, servers, owner } } };
    const asksFor = async (change: object) => {
      const { invoked } = await program(
        () => galera(change),
        false,
        (token, inputs) =>
          token.endsWith("readStackOutputs")
            ? { outputs: { any: 1 } }
            : token.endsWith("readStackResourceOutputs")
              ? { outputs: state }
              : answerOf(token, inputs),
        "organization",
      );
      return invoked
        .map(({ token }) => token.split(":").at(-1)!)
        .filter((question) => !question.startsWith("readStack"))
        .sort();
    };
    deepEqual(await asksFor({}), ["getFlavor", "getImage", "getNetwork", "getSubnet"]);
    for (const change of [{ members: 5 }, { flavor: "m1.large" }, { volume: { size: 20 } }, { replace: ["orders-2"] }])
      ok((await asksFor(change)).includes("getLimitsV2"), JSON.stringify(change));
  });

  it("are created only after the requirements check, which makes each cloud lookup once", async () => {
    const run = await program(() => [galera(), galera({}, "sales")]);
    const [orders] = of(run.registered, "Requirements");
    deepEqual(orders!.inputs.facts, {
      flavors: { "m1.small": { ram: 2048, vcpus: 1, disk: 10 } },
      images: { "debian-12": { id: "id-of-debian-12", minRam: 0, minDisk: 2 } },
      rootVolumeSize: 20,
      securityGroups: {},
      networks: { private: { subnets: [4] } },
      volumeTypes: ["fast", "slow"],
      quotas: {
        instances: { limit: 10, used: 4 },
        cores: { limit: 20, used: 8 },
        "MiB of RAM": { limit: 51200, used: 8192 },
        "server groups": { limit: 10, used: 2 },
        "members of a server group": { limit: 10 },
        volumes: { limit: 12 },
        "GiB of volumes": { limit: 1000 },
        ports: { limit: 500 },
      },
    });
    equal(run.invoked.length, new Set(run.invoked.map((each) => JSON.stringify(each))).size);
    const hasty = run.registered.filter(
      ({ type, dependencies }) =>
        type.startsWith("openstack:") && !dependencies.some((urn) => urn.includes("datastores:Requirements")),
    );
    // They wait for their ports and volumes.
    deepEqual([...new Set(hasty.map(({ type }) => type.split(":").at(-1)))].sort(), ["Instance", "VolumeAttach"]);
  });

  it("looks up the cloud's zones only if a zone is set", async () => {
    equal(asked(least, "getAvailabilityZones").length, 0);
    for (const zoned of [{ availabilityZones: ["az1"] }, { memberOverrides: { "orders-3": { zone: "az1" } } }])
      deepEqual(of((await program(() => galera(zoned))).registered, "Requirements")[0]!.inputs.facts.zones, [
        "az1",
        "az2",
      ]);
  });

  it("detects a keypair that already exists", async () => {
    const cloud = (token: string) => (token.includes("getKeypair:") ? { fingerprint: "a9:7a" } : {});
    const { registered } = await program(() => galera(), false, cloud);
    // A provider that is still unknown returns no values, which must not count as too small.
    const {
      facts: { flavors, keyPair },
    } = of(registered, "Requirements")[0]!.inputs;
    deepEqual([flavors, keyPair], [{}, "shop-test-orders"]);
  });

  it("volumes survive unless told otherwise", () => {
    const volumes = (run: Run) =>
      of(run.registered, "Volume").map(({ inputs: { size, volumeType, enableOnlineResize }, options }) => [
        size,
        volumeType,
        enableOnlineResize,
        options.retainOnDelete,
      ]);
    deepEqual(volumes(least), Array(3).fill([10, undefined, true, true]));
    deepEqual(volumes(most), Array(5).fill([7, "fast", true, false]));
  });

  describe("security group", () => {
    const rules = (run: Run) =>
      inputs(run, "SecGroupRule").map(
        ({
          direction,
          ethertype,
          protocol = "any",
          portRangeMin = "all",
          portRangeMax = "all",
          remoteIpPrefix,
          remoteGroupId,
        }) => [direction, ethertype, protocol, portRangeMin, portRangeMax, remoteIpPrefix ?? remoteGroupId].join(" "),
      );

    it("opens members to each other, SSH to all addresses, and 3306 to none", () => {
      deepEqual(rules(least), ["ingress IPv4 any all all SecGroup-orders", "ingress IPv4 tcp 22 22 0.0.0.0/0"]);
    });

    it("opens 3306 and SSH only to the listed CIDRs", () => {
      deepEqual(rules(most), [
        "ingress IPv4 tcp 3306 3306 192.0.2.0/24",
        "ingress IPv6 tcp 3306 3306 2001:db8::/32",
        "ingress IPv4 any all all SecGroup-orders",
        "ingress IPv4 tcp 22 22 198.51.100.7/32",
      ]);
    });

    it("is on every port", () =>
      deepEqual(
        inputs(most, "Port").map(({ securityGroupIds }) => securityGroupIds),
        Array(7).fill(["SecGroup-orders"]),
      ));
  });

  it("passes one document to the provider", () => {
    const { __provider, places, flavors, journal, ...document } = inputs(least, "Cluster")[0];
    deepEqual(flavors, { "m1.small": { ram: 2048, vcpus: 1, disk: 10 } });
    ok(__provider);
    ok(journal);
    deepEqual(inputs(least, "Journal")[0].document, document);
    deepEqual(Object.keys(places), ["orders-1", "orders-2", "orders-3"]);
    deepEqual(document, {
      datastore: "galera",
      owner: { project: "shop", stack: "test", cluster: "orders" },
      members: [1, 2, 3].map((number) => ({
        name: `orders-${number}`,
        address: `198.18.0.1${number}`,
        server: `Instance-orders-${number}`,
        volume: `Volume-orders-${number}`,
      })),
      options: { vendor: "mariadb", configuration: {} },
      servers: {
        flavor: "m1.small",
        image: "debian-12",
        network: "private",
        locality: "soft-anti-affinity",
        volumeSize: 10,
        publicKey,
      },
      access: { user: "debian", privateKey },
      deletionProtection: true,
    });
  });

  it("passes all arguments in the document, so the provider can apply or refuse them", () => {
    const { options, servers, rootPassword, formerPasswords } = inputs(most, "Cluster")[0];
    deepEqual(options, { vendor: "mariadb", version: "10.11", configuration: { max_connections: "500" } });
    const { document } = inputs(most, "Requirements")[0];
    const owner = { project: "shop", stack: "test", cluster: "orders" };
    deepEqual(
      document,
      {
        datastore: "galera",
        owner,
        options,
        access: { user: "debian", privateKey },
        rootPassword,
        formerPasswords,
        deletionProtection: true,
      },
      "is judged before servers are made",
    );
    deepEqual(servers, {
      flavor: "m1.small",
      image: "debian-12",
      network: "private",
      locality: "anti-affinity",
      volumeSize: 7,
      volumeType: "fast",
      publicKey,
      availabilityZones: ["az1", "az2"],
      memberOverrides: {
        "orders-2": { flavor: "m1.large", networks: ["storage", "backup"] },
        "orders-3": { zone: "az9" },
      },
    });
    deepEqual([rootPassword, formerPasswords], ["s3cr3t-pass-w0rd", ["f0rmer-pass-w0rd"]]);
  });

  it("in a preview each unknown part of a member is a leaf, and its name is known", async () => {
    const { registered } = await program(() => galera(), true);
    for (const [index, member] of of(registered, "Cluster")[0]!.inputs.members.entries())
      deepEqual([member.name, member.address], [`orders-${index + 1}`, runtime.unknownValue]);
  });

  it("gives these outputs", async () => {
    const value = async (key: Output) => (await settled<unknown>(least.result[key])).value;
    deepEqual(await value("members"), ["orders-1", "orders-2", "orders-3"]);
    deepEqual(await value("addresses"), ["198.18.0.11", "198.18.0.12", "198.18.0.13"]);
    deepEqual(await value("endpoints"), ["198.18.0.11:3306", "198.18.0.12:3306", "198.18.0.13:3306"]);
    equal(
      await value("connectionString"),
      "mysql://root:gener%40ted%2Fpass@198.18.0.11:3306,198.18.0.12:3306,198.18.0.13:3306/?ssl-mode=REQUIRED",
    );
    deepEqual(await value("connectionStrings"), {
      mysql2: "mysql://root:gener%40ted%2Fpass@198.18.0.11:3306/",
      mariadb: "mariadb://root:gener%40ted%2Fpass@198.18.0.11:3306/",
      sqlalchemy: "mysql+pymysql://root:gener%40ted%2Fpass@198.18.0.11:3306/",
      jdbc: "jdbc:mariadb:sequential://198.18.0.11:3306,198.18.0.12:3306,198.18.0.13:3306/",
    });
    deepEqual(
      [await value("rootPassword"), await value("status"), await value("plan")],
      ["gener@ted/pass", "ready", { "create 3 members": ["install orders-1"] }],
    );
    deepEqual(
      [await value("serverGroupId"), await value("securityGroupId")],
      ["ServerGroup-orders", "SecGroup-orders"],
    );
    golden(join(__dirname, "galera.mermaid"), `${(await value("topology")) as string}\n`);
  });

  it("gives strings that parse as URLs, from which any password comes back", () =>
    fc.assert(
      fc.property(fc.string({ unit: "grapheme", minLength: 8 }), (password) => {
        const { mysql2, mariadb, sqlalchemy, jdbc } = buildConnectionStrings(
          ["198.18.0.11:3306", "198.18.0.12:3306"],
          password,
        );
        for (const [text, protocol, encoding] of [
          [mysql2, "mysql:", "utf8"],
          [mariadb, "mariadb:", "utf8"],
          [sqlalchemy, "mysql+pymysql:", "latin1"],
        ] as const) {
          const url = new URL(`${text}shop`);
          deepEqual(
            [url.protocol, url.username, url.host, url.pathname, url.search, url.hash],
            [protocol, "root", "198.18.0.11:3306", "/shop", "", ""],
          );
          equal(Buffer.from(decodeURIComponent(url.password), encoding).toString(), password);
        }
        equal(jdbc, "jdbc:mariadb:sequential://198.18.0.11:3306,198.18.0.12:3306/");
      }),
      { examples: [["p@ss/w?rd %41#\"'\\ü:&=+;€"]] },
    ));

  it("keeps secrets secret, also when the program gives plain strings", async () => {
    for (const [key, secret] of [
      ["connectionString", true],
      ["connectionStrings", true],
      ["rootPassword", true],
      ["endpoints", false],
      ["addresses", false],
      ["topology", false],
    ] as const)
      equal((await settled<unknown>(least.result[key])).secret, secret, key);
    const raw = (type: string) =>
      JSON.stringify(
        of(most.registered, type).map((each) => each.raw),
        hideSecrets,
      );
    match(raw("GaleraCluster"), /"user":"debian"/);
    for (const type of ["GaleraCluster", "Requirements", "Cluster", "Keypair", "Instance"])
      doesNotMatch(raw(type), /s3cr3t|f0rmer|PRIVATE KEY/, type);
    deepEqual(of(most.registered, "Cluster")[0]!.options.additionalSecretOutputs.sort(), [
      "access",
      "authority",
      "backup",
      "currentPasswords",
      "formerKeys",
      "formerPasswords",
      "metricsKeys",
      "restoreFrom",
      "rootPassword",
      "userPasswords",
    ]);
  });

  it("passes the CA names if they are set, and outputs the certificates of all trusted CAs", async () => {
    equal("authorities" in of(least.registered, "Cluster")[0]!.inputs, false);
    const { registered, result } = await program(() => galera({ authorities: ["2", "1"] }));
    deepEqual(of(registered, "Cluster")[0]!.inputs.authorities, ["2", "1"]);
    deepEqual(await settled<unknown>(result.caCertificate), { value: "the authority", secret: false });
    const authority = { certificate: "first", key: "its key", trusted: [{ certificate: "second", key: "its key" }] };
    deepEqual(await settled(caBundleOf({ authority: pulumi.secret(authority) } as never)), {
      value: "first\nsecond",
      secret: false,
    });
  });

  it("refuses an invalid list of authorities and gives the reason", async () => {
    for (const [authorities, why] of [
      [[], 'must list at least one name, or be omitted to use the default ["1"]'],
      [["1", "1"], "cannot list the same name twice"],
      [["1", "2", "3", "4"], "must list at most 3 names. Remove one before adding another"],
      [["a b"], 'must list names of at most 32 letters, digits and dashes, such as ["1", "2"]'],
    ] as const)
      await rejects(
        program(() => galera({ authorities: [...authorities] })),
        (error: Error) => error.message === `orders: authorities ${why}`,
      );
  });

  it("is deleted before its security rules, so a refused destroy disconnects no member", async () => {
    const { registered } = await program(() => galera({ allowedCidrs: ["192.0.2.0/24"] }));
    const { dependencies } = registered.find(({ type }) => type.endsWith(":Cluster"))!;
    for (const rule of ["orders-members", "orders-ssh-0.0.0.0/0", "orders-clients-192.0.2.0/24"])
      ok(
        dependencies.some((urn) => urn.endsWith(`SecGroupRule::${rule}`)),
        dependencies.join(),
      );
  });

  describe("refuses", () => {
    it("a name that is not a host name, and host keys of a nonexistent member", async () => {
      await rejects(
        program(() => galera({}, "My_Orders")),
        /name must start with a letter .* because it is used in host names/,
      );
      await rejects(
        program(() => galera({ access: { user: "debian", privateKey, hostKeys: { "ordres-1": "ssh-ed25519 AAAA" } } })),
        /access.hostKeys must refer to current members; it lists ordres-1, but the members are/,
      );
    });

    it("an override of a nonexistent member, and lists the existing ones", () =>
      rejects(
        program(() => galera({ memberOverrides: { "orders-4": { zone: "az1" }, "order-1": {} } })),
        /memberOverrides must refer to current members; it lists orders-4, order-1, but the members are orders-1, orders-2, orders-3/,
      ));
  });
});

const hideSecrets = (_key: string, value: unknown) =>
  typeof value === "object" && value !== null && runtime.specialSigKey in value ? "[secret]" : value;
