import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { createServer, request, type Server } from "node:http";
import { connect, type AddressInfo } from "node:net";
import execa from "execa";
import { newAuthority, newLeafCertificate } from "../../../provider/security/certificates";
import type { Credentials } from "../../../provider/cloud/credentials";
import { OpenStackClient } from "../../../provider/cloud/openstack";
import { proxyForUrl } from "../../../provider/cloud/proxy";
import { buildPluginLogin } from "../../../tools/login";
import { Keystone } from "../../support/keystone";

describe("proxy selection matches the OpenStack plugin", function () {
  let plugin: string;
  before(async function () {
    this.timeout(1_800_000);
    plugin = await buildPluginLogin((line) => console.log(`    ${line}`));
  });

  // No request is sent to these URLs.
  const urls = [
    "http://cloud.test/v3",
    "https://cloud.test:5000/v3",
    "https://api.cloud.test/",
    "https://mycloud.test/",
    "https://198.18.0.7:5000/",
    "https://[2001:db8::7]/",
    "http://localhost:5000/",
    "https://127.0.0.9/",
    "https://[::1]/",
  ];
  const both = { HTTP_PROXY: "http://one:3128", HTTPS_PROXY: "http://two:3128" };
  const environments: Record<string, Record<string, string>> = {
    "without any": {},
    "HTTP_PROXY and HTTPS_PROXY": both,
    "HTTP_PROXY alone": { HTTP_PROXY: "http://one:3128" },
    "small letters": { http_proxy: "http://one:3128", https_proxy: "http://two:3128", no_proxy: "api.cloud.test" },
    "capitals before small letters": { ...both, https_proxy: "http://three:3128" },
    "empty capitals": { HTTPS_PROXY: "", https_proxy: "http://three:3128" },
    ALL_PROXY: { ALL_PROXY: "http://one:3128" },
    "no scheme": { HTTP_PROXY: "one:3128", HTTPS_PROXY: "two" },
    "a name and a password": { HTTPS_PROXY: "http://anna:hush@two:3128" },
    SOCKS: { HTTPS_PROXY: "socks5://two:1080" },
    ...Object.fromEntries(
      [
        "*",
        "cloud.test",
        ".cloud.test",
        "*.cloud.test",
        "CLOUD.test",
        "cloud.test:5000",
        "cloud.test:443",
        "api.cloud.test, 198.18.0.7",
        "198.18.0.0/15",
        "198.18.0.7:5000",
        "198.18.0.7:443",
        "2001:db8::7",
        "[2001:db8::7]:443",
        "2001:db8::/32",
        "198.18.0.0/99",
        ",, ,",
      ].map((rule) => [`NO_PROXY=${rule}`, { ...both, NO_PROXY: rule }]),
    ),
  };
  for (const [name, environment] of Object.entries(environments)) {
    it(name, async () => {
      const { stdout } = await execa(plugin, {
        input: JSON.stringify({ folder: "/", environment, urls }),
        timeout: 20_000,
      });
      const plain = (proxy = "") => proxy && new URL(proxy).href;
      deepEqual(
        urls.map((url) => plain(proxyForUrl(url, environment))),
        (JSON.parse(stdout) as { proxies: string[] }).proxies.map(plain),
      );
    });
  }
});

describe("a cloud behind a proxy", () => {
  const cloud = new Keystone();
  const secured = new Keystone();
  const through: string[] = [];
  let proxy: Server;
  let address: string;
  before(async () => {
    proxy = createServer((asked, answer) => {
      through.push(`${asked.method} ${asked.url}`);
      asked.pipe(
        request(asked.url!, { method: asked.method, headers: asked.headers }, (told) => {
          answer.writeHead(told.statusCode!, told.headers);
          told.pipe(answer);
        }),
      );
    });
    proxy.on("connect", ({ url, headers }, client) => {
      through.push(`CONNECT ${url} ${headers["proxy-authorization"] ?? ""}`.trim());
      const [host, port] = url!.split(":");
      const there = connect(Number(port), host, () => {
        client.write("HTTP/1.1 200 OK\r\n\r\n");
        there.pipe(client).pipe(there);
      });
      for (const end of [client, there])
        end.on("error", () => {
          client.destroy();
          there.destroy();
        });
    });
    await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
    address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  });
  after(() => {
    for (const each of [cloud, secured]) each.stop();
    proxy.closeAllConnections();
    proxy.close();
  });
  beforeEach(() => void (through.length = 0));
  const login = (authUrl: string, uri: string, tls?: Credentials["tls"]) =>
    new OpenStackClient({ authUrl, identity: {}, interface: "public", tls, proxy: () => uri, secrets: [] });

  it("receives its requests through the proxy", async () => {
    const url = await cloud.start();
    await login(`${url}/v3`, `http://${address}`).get("compute", "/flavors");
    deepEqual(through, [
      `POST ${url}/v3/auth/tokens`,
      `GET ${url.replace("/identity", "")}/one/public/compute/v2.1/flavors`,
    ]);
  });

  it("has its certificate verified, and the proxy receives its own password", async () => {
    const authority = await newAuthority("cloud");
    const { certificate: cert, key } = await newLeafCertificate(authority, "cloud", "127.0.0.1");
    const url = await secured.start({ cert, key });
    const tls = { ca: authority.certificate, rejectUnauthorized: true, allowPartialTrustChain: true };
    await login(`${url}/v3`, `http://anna:hush@${address}`, tls).get("compute", "/flavors");
    ok(
      through.every(
        (each) => each === `CONNECT ${new URL(url).host} Basic ${Buffer.from("anna:hush").toString("base64")}`,
      ),
      through.join("\n"),
    );
    equal(secured.asked.length, 2);
    await rejects(
      login(`${url}/v3`, `http://${address}`, { ...tls, ca: undefined }).get("compute", "/flavors"),
      /through the proxy 127/,
    );
  });

  it("is reported with the proxy's address, but not its password, if the proxy is unreachable", async () => {
    await rejects(
      login("http://127.0.0.1:1/v3", "http://anna:hush@127.0.0.1:1").get("compute", "/flavors"),
      (error: Error) => {
        ok(error.message.includes("through the proxy 127.0.0.1:1") && !error.message.includes("hush"), error.message);
        return true;
      },
    );
  });
});
