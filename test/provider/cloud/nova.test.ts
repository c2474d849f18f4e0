import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { createNovaClient, type Cloud } from "../../../provider/cloud/nova";
import { OpenStackClient } from "../../../provider/cloud/openstack";
import { keysOf, StandIn } from "../../support/nova";
import { shortPauses } from "../../support/clock";

describe("the cloud", () => {
  shortPauses();
  const nova = new StandIn();
  let cloud: Cloud;
  let url: string;
  const said: string[] = [];
  const login = (password = "the-password") =>
    new OpenStackClient({
      authUrl: `${url}/identity/v3`,
      region: "one",
      interface: "public",
      secrets: [password],
      identity: { methods: ["password"], password: { user: { name: "anna", password } } },
      scope: { project: { name: "shop" } },
    });
  const resize = (to = "large") => cloud.resize("a", to, (line) => said.push(line));

  before(async () => {
    url = await nova.start();
  });
  after(() => nova.stop());
  beforeEach(() => {
    cloud = createNovaClient(login());
    nova.asked.length = 0;
    nova.full = false;
    nova.servers.a = { status: "ACTIVE", task: null, flavor: "small", image: "debian" };
  });

  it("tells of a server, and logs in once for all questions", async () => {
    deepEqual(await cloud.server("a"), {
      status: "ACTIVE",
      task: undefined,
      flavor: "small",
      disk: 10,
      image: "debian",
      keyPair: undefined,
      host: "host",
      zone: undefined,
      fault: undefined,
    });
    await Promise.all([cloud.server("a"), cloud.server("a")]);
    deepEqual(nova.asked, ["login"]);
  });

  it("logs in again when its token has ended, and asks again when the answer is that it is busy", async () => {
    await cloud.server("a");
    nova.revoke();
    nova.busy = 1;
    equal((await cloud.server("a")).status, "ACTIVE");
    deepEqual(nova.asked, ["login", "login"]);
  });

  it("says what it refuses in its own words, and nothing of a password", async () => {
    await rejects(cloud.server("b"), {
      name: "CloudFailed",
      message: "the cloud returned HTTP 404 for GET compute /servers/b: Instance b could not be found.",
    });
    await rejects(createNovaClient(login("hush-hush")).server("a"), ({ message }: Error) => {
      match(message, /^the cloud returned HTTP 401 for a login at http.*requires authentication/);
      ok(!message.includes("hush"));
      return true;
    });
  });

  describe("quotes what something before Keystone says", () => {
    /** `quoting` makes the answer from the password that was sent, and from all that was. */
    const said = async (secret: string, quoting: (secret: string, sent: string) => string): Promise<string> => {
      const gateway = createServer(
        (request, response) => void text(request).then((sent) => response.writeHead(400).end(quoting(secret, sent))),
      );
      await once(gateway.listen(0, "127.0.0.1"), "listening");
      const { port } = gateway.address() as AddressInfo;
      const through = new OpenStackClient({
        authUrl: `http://127.0.0.1:${port}/v3`,
        interface: "public",
        secrets: [secret],
        identity: { methods: ["password"], password: { user: { name: "anna", password: secret } } },
      });
      return through
        .get("compute", "/flavors")
        .then(
          () => "nothing",
          ({ message }: Error) => message,
        )
        .finally(() => gateway.close());
    };
    const inMessage = (secret: string) =>
      JSON.stringify({ error: { message: `Invalid input: ${secret} is too long` } });

    for (const secret of ['hush-"hush"-hällo', "a$b", "hush"])
      for (const [where, quoting] of Object.entries({
        "its message": inMessage,
        "a page": (_: string, sent: string) => `<p>${"-".repeat(100)} blocked: ${sent}</p>`,
      }))
        it(`but not the password ${secret} in ${where}`, async () => {
          const message = await said(secret, quoting);
          match(message, /^the cloud returned HTTP 400 for a login at .*\[secret\]/);
          ok(!message.includes(secret) && !message.includes("hush"), message);
        });

    it("whole, though a short password stands in its words", async () =>
      match(await said("i", inMessage), /: Invalid input: \[secret\] is too long$/));
  });

  it("says where it cannot be reached", async () => {
    const nowhere = new OpenStackClient({
      authUrl: "http://127.0.0.1:1/v3",
      interface: "public",
      secrets: [],
      identity: {},
    });
    await rejects(nowhere.get("compute", "/flavors"), /cannot reach the cloud at http:\/\/127.0.0.1:1: .*ECONNREFUSED/);
  });

  it("resizes a server, and confirms it", async () => {
    await resize();
    deepEqual(nova.servers.a, { status: "ACTIVE", task: null, flavor: "large", image: "debian", wish: "large" });
    deepEqual(nova.asked, ["login", "resize", "confirmResize"]);
  });

  it("outlasts an outage in the middle of a resize, and of what it only asks for says what the cloud said last", async () => {
    Object.assign(nova.servers.a!, { status: "RESIZE", task: "resize_finish", wish: "large" });
    nova.busy = 6;
    await resize();
    equal(nova.servers.a!.flavor, "large");
    nova.busy = 5;
    await rejects(cloud.server("a"), {
      name: "CloudFailed",
      message: "the cloud returned HTTP 503 for GET compute /servers/a: busy",
    });
  }).timeout(60_000);

  for (const [what, instance] of Object.entries({
    "before Nova had begun": { task: "resize_prep", wish: "large" },
    "while its disk is carried": { status: "RESIZE", task: "resize_finish", wish: "large" },
    "before it was confirmed": { status: "VERIFY_RESIZE", flavor: "large" },
  }))
    it(`goes on with a resize that was cut ${what}, and asks for none anew`, async () => {
      Object.assign(nova.servers.a!, instance);
      await resize();
      deepEqual(
        [nova.servers.a!.status, nova.servers.a!.flavor, nova.asked.includes("resize")],
        ["ACTIVE", "large", false],
      );
    });

  it("goes back on one that was cut before it was confirmed, and confirms both", async () => {
    Object.assign(nova.servers.a!, { status: "VERIFY_RESIZE", flavor: "large" });
    await resize("small");
    deepEqual(
      [nova.servers.a!.status, nova.servers.a!.flavor, nova.asked],
      ["ACTIVE", "small", ["login", "confirmResize", "resize", "confirmResize"]],
    );
  });

  it("starts a server that was off", async () => {
    Object.assign(nova.servers.a!, { status: "SHUTOFF", flavor: "large" });
    await resize();
    deepEqual([nova.servers.a!.status, nova.asked], ["ACTIVE", ["login", "os-start"]]);
  });

  it("does nothing where the flavor is the wanted one", async () => {
    await resize("small");
    deepEqual(nova.asked, ["login"]);
  });

  it("says that no host has room, and that there is no such flavor, and that a server is in ERROR", async () => {
    nova.full = true;
    await rejects(resize(), /Nova failed to resize the server to large, probably because no host has enough capacity/);
    await rejects(resize("huge"), /the cloud has no flavor "huge" that this project may use/);
    nova.servers.a!.status = "ERROR";
    await rejects(resize(), /Nova reports that the server is in ERROR: no reason given/);
  });

  const rebuild = (image = "debian-13") => cloud.rebuild("a", image, (line) => said.push(line));
  const made = () => Object.assign(nova.servers.a!, { image: "image-12" });

  it("rebuilds a server with another image, and tells the host keys that its console told last", async () => {
    Object.assign(made(), { console: keysOf(0) });
    await rebuild();
    deepEqual(
      [nova.servers.a!.status, nova.servers.a!.image, nova.asked],
      ["ACTIVE", "image-13", ["login", "rebuild"]],
    );
    const keys = await cloud.hostKeys("a");
    deepEqual(
      keys!.map((key) => key.replace(/\d+$/, "N")),
      ["ecdsa-sha2-nistp256 AAAAecdsaN", "ssh-ed25519 AAAAedN"],
    );
    ok(!keys!.some((key) => key.endsWith("AAAAed0")));
  });

  it("goes on with a rebuild that was cut, and does nothing where the image is the wanted one", async () => {
    Object.assign(made(), { status: "REBUILD", task: "rebuild_spawning", image: "image-13" });
    await rebuild();
    await rebuild();
    deepEqual([nova.servers.a!.status, nova.asked], ["ACTIVE", ["login"]]);
  });

  it("confirms a resize that was cut before it gives the server another image: Nova rebuilds none in its middle", async () => {
    Object.assign(made(), { status: "VERIFY_RESIZE", flavor: "large" });
    await rebuild();
    deepEqual(
      [nova.servers.a!.status, nova.servers.a!.image, nova.asked],
      ["ACTIVE", "image-13", ["login", "confirmResize", "rebuild"]],
    );
  });

  it("has a key pair hold another public key, and what is rebuilt after that lets it in; the same key is left alone, with another comment too", async () => {
    const [first, second] = ["ssh-ed25519 AAAAfirst made", "ssh-ed25519 AAAAsecond made"] as const;
    Object.assign(made(), { keyPair: "shop", key: first });
    await cloud.setKeyPair("shop", first);
    await cloud.setKeyPair("shop", "ssh-ed25519 AAAAfirst");
    deepEqual(nova.asked, ["login", "POST keypair shop"]);
    await cloud.setKeyPair("shop", second);
    deepEqual([nova.keyPairs, nova.servers.a!.key], [{ shop: second }, first]);
    await rebuild();
    equal(nova.servers.a!.key, second);
  });

  it("gives a key that a run which was cut had taken from Nova and not given yet", async () => {
    delete nova.keyPairs.shop;
    await cloud.setKeyPair("shop", "ssh-ed25519 AAAAsecond");
    deepEqual(nova.keyPairs, { shop: "ssh-ed25519 AAAAsecond" });
  });

  it("says that there is no such image, or that there are several, and no host keys where a console tells none", async () => {
    await rejects(rebuild("debian-9"), {
      message: 'the cloud has no image named "debian-9"; list the available images with `openstack image list`',
    });
    nova.images["image-14"] = "debian-13";
    await rejects(rebuild(), {
      message: 'the cloud has several images named "debian-13"; list the available images with `openstack image list`',
    });
    delete nova.images["image-14"];
    deepEqual(await cloud.hostKeys("a"), []);
  });
});
