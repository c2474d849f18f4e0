import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import execa from "execa";
import { newAuthority, newLeafCertificate } from "../../../provider/security/certificates";
import { resolveCredentials } from "../../../provider/cloud/credentials";
import { OpenStackClient } from "../../../provider/cloud/openstack";
import type { OpenStackProviderSettings } from "../../../provider/cloud/settings";
import { buildPluginLogin } from "../../../tools/login";
import { Keystone } from "../../support/keystone";
import { logins, type Login } from "../../support/logins";

describe("a provider setting that is withheld as a secret", () => {
  const anna = { authUrl: "https://cloud/v3", userName: "anna", tenantName: "shop" };
  const elsewhere = { OS_CLOUD: "", OS_CLIENT_CONFIG_FILE: "/none" };

  it("can come from the environment if it is a login secret", async () => {
    await rejects(resolveCredentials(undefined, { ...anna, withheld: ["password"] }, elsewhere), {
      message:
        "cannot use the OpenStack provider's password, because it is a secret: set OS_PASSWORD where `pulumi` runs, or name a clouds.yaml entry in the `cloud` argument",
    });
    deepEqual(
      (await resolveCredentials(undefined, { ...anna, withheld: ["password"] }, { ...elsewhere, OS_PASSWORD: "hush" }))!
        .identity,
      { methods: ["password"], password: { user: { name: "anna", domain: { id: "default" }, password: "hush" } } },
    );
  });

  it("is refused if ignoring it could select a different cloud", async () => {
    await rejects(
      resolveCredentials(
        undefined,
        { ...anna, withheld: ["tenantName"] },
        { OS_PROJECT_NAME: "other", OS_PASSWORD: "hush" },
      ),
      /^Error: cannot use the OpenStack provider's tenantName, because it is a secret: set it as plain text/,
    );
    await rejects(
      resolveCredentials("shop", { withheld: ["region"] }, elsewhere),
      /^Error: cannot use the OpenStack provider's region/,
    );
    await rejects(
      resolveCredentials(undefined, { withheld: ["provider"] }, { OS_CLOUD: "other" }),
      /cannot read the settings of the explicit OpenStack provider: name its clouds\.yaml entry in the `cloud` argument/,
    );
  });

  it("is not needed if a clouds.yaml entry provides the identity", async () => {
    for (const withheld of [["provider"], ["cloud"], ["password", "userName"]])
      await rejects(resolveCredentials("no-such-cloud", { withheld }, elsewhere), /"no-such-cloud"/);
  });
});

/** Both clients log in with the same directory, environment and settings, to a fake cloud that records requests. */
describe("logging in behaves as in the OpenStack plugin", function () {
  let plugin: string;
  /** The values of the placeholders in the `logins` table. */
  const words: Record<string, string> = {};
  const cloud = new Keystone();
  const secured = new Keystone(cloud.asked);
  const here = process.cwd();
  const folder = mkdtempSync(join(tmpdir(), "login-"));
  before(async function () {
    // Go builds the plugin's own code once.
    this.timeout(1_800_000);
    plugin = await buildPluginLogin((line) => console.log(`    ${line}`));
    const authority = await newAuthority("cloud");
    const [server, client] = [
      await newLeafCertificate(authority, "cloud", "127.0.0.1"),
      await newLeafCertificate(authority, "anna", "127.0.0.1"),
    ];
    const address = await secured.start({
      cert: server.certificate,
      key: server.key,
      requestCert: true,
      rejectUnauthorized: false,
    });
    Object.assign(words, {
      KEYSTONE: await cloud.start(),
      SECURED: address,
      AUTHORITY: authority.certificate,
      SERVER: server.certificate,
      CERTIFICATE_OF_ANNA: client.certificate,
      KEY_OF_ANNA: client.key,
    });
  });
  after(() => {
    process.chdir(here);
    cloud.stop();
    secured.stop();
    rmSync(folder, { recursive: true });
  });

  const placed = <T>(value: T): T =>
    JSON.parse(
      Object.entries(words).reduce(
        (text, [word, meaning]) => text.replaceAll(word, JSON.stringify(meaning).slice(1, -1)),
        JSON.stringify(value),
      ),
    ) as T;
  const prepared = (login: Login): string => {
    const place = mkdtempSync(join(folder, "of-"));
    for (const [file, text] of Object.entries(placed(login.files ?? {}))) {
      mkdirSync(dirname(join(place, file)), { recursive: true });
      writeFileSync(join(place, file), text);
    }
    process.chdir(place);
    return place;
  };

  const theirs = async (place: string, { environment = {}, settings = {} }: Login): Promise<string | undefined> => {
    const terraform = Object.fromEntries(
      Object.entries(settings).map(([name, value]) => [
        name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`),
        value,
      ]),
    );
    const { stdout } = await execa(plugin, {
      input: JSON.stringify({ folder: place, environment, settings: terraform }),
      timeout: 20_000,
    });
    return (JSON.parse(stdout) as { refused?: string }).refused;
  };
  const ours = async (_place: string, { environment = {}, settings = {} }: Login): Promise<string | undefined> => {
    try {
      const found = await resolveCredentials(undefined, settings as OpenStackProviderSettings, environment);
      if (!found) return "nothing is given";
      const openstack = new OpenStackClient(found);
      await openstack.get("compute", "/flavors");
      await openstack.get("image", "/images");
      return undefined;
    } catch (error) {
      return (error as Error).message;
    }
  };

  for (const [name, login] of Object.entries(logins)) {
    it(name, async () => {
      const place = prepared(login);
      const asked = async (who: typeof ours) => {
        cloud.asked.length = 0;
        const refused = await who(place, placed(login));
        return { refused, asked: refused === undefined ? [...cloud.asked] : [] };
      };
      const [expected, found] = [await asked(theirs), await asked(ours)];
      equal(
        found.refused !== undefined,
        expected.refused !== undefined,
        `the plugin: ${expected.refused ?? "logs in"}; we: ${found.refused ?? "log in"}`,
      );
      equal(expected.refused !== undefined, login.refused !== undefined, expected.refused ?? "the plugin logs in");
      deepEqual(found.asked, expected.asked);
      if (login.refused) ok(found.refused?.includes(login.refused), found.refused);
      ok(!/hush|quiet|BEGIN/.test(found.refused ?? ""), `a secret stands in: ${found.refused}`);
    });
  }
});
