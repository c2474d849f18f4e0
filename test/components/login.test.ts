import { deepEqual, equal, ok } from "node:assert/strict";
import * as openstack from "@pulumi/openstack";
import * as pulumi from "@pulumi/pulumi";
import { GaleraCluster } from "../../components";
import { authOptionSources } from "../../provider/cloud/settings";
import { least, program } from "./program";

describe("the login that a cluster gets from its OpenStack provider", () => {
  const handed = async (
    opts: () => pulumi.ComponentResourceOptions = () => ({}),
    preview = false,
  ): Promise<unknown> => {
    const { registered } = await program(() => new GaleraCluster("orders", least, opts()), preview);
    ok(
      !JSON.stringify(registered.filter(({ type }) => !type.startsWith("pulumi:providers:"))).includes("hush"),
      "a secret is in a resource's inputs",
    );
    const [cluster, requirements] = ["Cluster", "Requirements"].map(
      (kind) => registered.find(({ type }) => type.endsWith(`:${kind}`))!.inputs,
    );
    deepEqual(requirements.document.login, cluster.login);
    return cluster.login;
  };
  const configured = (values: Record<string, string>, secret: string[] = []) => {
    const named = Object.fromEntries(Object.entries(values).map(([name, value]) => [`openstack:${name}`, value]));
    pulumi.runtime.setAllConfig(
      named,
      secret.map((name) => `openstack:${name}`),
    );
  };
  afterEach(() => pulumi.runtime.setAllConfig({}));

  it("is omitted if nothing is set, so the state gains no key", async () => equal(await handed(), undefined));

  it("is the stack's configuration, with only the names of secrets", async () => {
    configured(
      {
        authUrl: "https://cloud/v3",
        userName: "anna",
        password: "hush",
        tenantName: "hush-hush",
        insecure: "true",
        endpointOverrides: '{"compute":"https://own/"}',
      },
      ["password", "tenantName"],
    );
    deepEqual(await handed(), {
      authUrl: "https://cloud/v3",
      userName: "anna",
      insecure: "true",
      endpointOverrides: '{"compute":"https://own/"}',
      withheld: ["tenantName", "password"],
    });
  });

  it("withholds a password and a key that are not marked as secrets", async () => {
    configured({ cloud: "shop", password: "hush", key: "-----BEGIN PRIVATE KEY----- hush" });
    deepEqual(await handed(), { cloud: "shop", withheld: ["key", "password"] });
  });

  for (const preview of [false, true])
    it(`comes from an explicit provider instead of the configuration${preview ? ", in a preview too" : ""}`, async () => {
      configured({ cloud: "other" });
      const provider = () =>
        new openstack.Provider("p", {
          cloud: "shop",
          region: "two",
          insecure: true,
          password: "hush",
          token: pulumi.secret("hush"),
        });
      deepEqual(await handed(() => ({ provider: provider() }), preview), {
        cloud: "shop",
        region: "two",
        insecure: "true",
        withheld: ["password", "token"],
      });
      deepEqual(await handed(() => ({ providers: [provider()] }), preview), {
        cloud: "shop",
        region: "two",
        insecure: "true",
        withheld: ["password", "token"],
      });
    });

  it("says that an explicit provider cannot be read", async () => {
    class Foreign extends pulumi.ProviderResource {}
    deepEqual(await handed(() => ({ provider: new Foreign("openstack", "p") })), { withheld: ["provider"] });
  });

  it("covers all settings that affect a login", async () => {
    const names = Object.values(authOptionSources).map(([name]) => name);
    configured(Object.fromEntries(names.map((name) => [name, "hush"])), names);
    deepEqual(((await handed()) as { withheld: string[] }).withheld.sort(), names.sort());
  });
});
