import { deepEqual, equal, notEqual, ok } from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { runtime } from "@pulumi/pulumi";
import fc from "fast-check";
import { listAuthorities } from "../../../provider/security/bundle";
import type { CertificateAuthority } from "../../../provider/document/inputs";
import { check } from "../../../provider/lifecycle";
import { anna, withAccess } from "../../support/access";
import { member } from "../../support/cluster";
import { known, news, of } from "../../support/document";
import { Fleet } from "../../support/fleet";
import { unwrapped, withUnknown } from "../../support/wire";

const reasons = async (olds: object | undefined, wanted: object) =>
  (await check(olds as never, wanted as never)).failures!.map(({ reason }) => reason);
const changed = (change: object) => ({ ...structuredClone(news), ...change });

describe("check", () => {
  let fleet: Fleet;
  beforeEach(() => {
    fleet = new Fleet({});
  });
  afterEach(() => {
    fleet.end();
    deepEqual(fleet.dialled, [], "check may reach no guest");
  });

  it("generates a secret password, a secret CA and a titled plan for a new cluster", async () => {
    const { inputs, failures } = await check({}, structuredClone(news));
    deepEqual(failures, []);
    for (const key of ["rootPassword", "authority"])
      equal(inputs[key][runtime.specialSigKey], runtime.specialSecretSig, key);
    ok(unwrapped(inputs).rootPassword.length >= 20);
    ok(unwrapped(inputs).authority.certificate.includes("BEGIN CERTIFICATE"));
    deepEqual(inputs.plan, {
      "create 3 members": [
        "install orders-1 orders-2 orders-3",
        "mount orders-1 orders-2 orders-3",
        "configure orders-1 orders-2 orders-3",
        "bootstrap orders-1",
        "secure orders-1",
        "join orders-2",
        "join orders-3",
        "verify orders-1 orders-2 orders-3",
      ],
    });
  });

  it("prints a new cluster's plan, one step per line, prefixed with the cluster's name", async () => {
    const { inputs } = await check(undefined, structuredClone(news));
    deepEqual(
      fleet.printed,
      Object.values(inputs.plan as Record<string, string[]>)
        .flat()
        .map((line) => `[orders] ${line}`),
    );
  });

  it("keeps a password that was given", async () =>
    equal(
      unwrapped((await check({}, changed({ rootPassword: "given-password" }))).inputs).rootPassword,
      "given-password",
    ));

  it("generates a different password for each cluster", async () => {
    notEqual(
      unwrapped((await check({}, news)).inputs).rootPassword,
      unwrapped((await check({}, news)).inputs).rootPassword,
    );
  });

  it("returns the same password, CA and plan on repeated calls", async () => {
    const first = unwrapped((await check({}, structuredClone(news))).inputs);
    const second = unwrapped((await check(first, structuredClone(news))).inputs);
    deepEqual(second, first);
    deepEqual(unwrapped((await check(second, structuredClone(news))).inputs), first);
  });

  describe("authorities", () => {
    const certificatesOf = ({ authority }: { authority: CertificateAuthority }) =>
      listAuthorities(authority).map(({ certificate }) => certificate);
    const next = async (olds: object, authorities?: string[]) =>
      unwrapped((await check(olds as never, changed({ authorities }) as never)).inputs);

    it("default to a single CA, stored as it was before CAs had names", async () => {
      const { authority } = await next({});
      deepEqual(Object.keys(authority), ["certificate", "key"]);
      deepEqual((await next(await next({}, ["1"]))).authority.trusted, undefined);
    });

    it("are created for a new name, kept while it is listed, and dropped with it", async () => {
      const first = await next({});
      const [one] = certificatesOf(first);
      const both = await next(first, ["1", "2"]);
      const [, two] = certificatesOf(both);
      deepEqual(certificatesOf(both), [one, two]);
      ok(new X509Certificate(two!).subject.endsWith("orders authority 2"));
      const signed = await next(both, ["2", "1"]);
      deepEqual(certificatesOf(signed), [two, one]);
      deepEqual(certificatesOf(await next(signed, ["1", "2"])), [one, two]);
      const dropped = await next(signed, ["2"]);
      deepEqual(dropped.authority, { ...both.authority.trusted[0] });
      notEqual(certificatesOf(await next(dropped, ["2", "1"]))[1], one);
    });

    it("are all secret", async () => {
      const { inputs } = await check(known, changed({ authorities: ["1", "2"] }) as never);
      equal(inputs.authority[runtime.specialSigKey], runtime.specialSecretSig);
      const keys = certificatesOf(unwrapped(inputs)).length;
      deepEqual(
        [keys, JSON.stringify({ ...inputs, authority: undefined }).includes("PRIVATE KEY-----\nM")],
        [2, false],
      );
    });

    it("can be any list on a new cluster, but must change in stages on an existing one", async () => {
      deepEqual(await reasons({}, changed({ authorities: ["b", "a"] })), []);
      deepEqual(await reasons(known, changed({ authorities: ["2"] })), [
        'authorities: cannot list "2" first, because members and clients do not trust it yet and would reject its certificates. Apply ["1","2"] first, then move it to the front in the next change',
      ]);
      deepEqual(await reasons({ ...known, authorities: ["1", "2"] }, changed({ authorities: ["2"] })), [
        'authorities: cannot remove "1" yet, because it signed the current certificates. Apply ["2","1"] first so that "2" signs, then remove "1" in the next change',
      ]);
      deepEqual(await reasons({ ...known, authorities: ["2"] }, news), [
        'authorities: cannot list "1" first, because members and clients do not trust it yet and would reject its certificates. Apply ["2","1"] first, then move it to the front in the next change',
      ]);
      deepEqual((await next(known, ["1", "2"])).plan, {
        "change authorities": [
          "configure orders-1 orders-2 orders-3 (trusts authorities 1, 2)",
          "verify orders-1 orders-2 orders-3",
        ],
      });
    });
  });

  it("keeps a given password when it is left out later", async () => {
    const first = unwrapped((await check({}, changed({ rootPassword: "given-password" }))).inputs);
    equal(unwrapped((await check(first, news)).inputs).rootPassword, "given-password");
  });

  it("refuses unsupported changes and names the argument", async () => {
    const changing = (what: string) =>
      `${what}: changing ${what} on an existing cluster is not supported. Revert the change`;
    for (const [change, text] of [
      [
        { owner: { ...news.owner, cluster: "sales" } },
        'name: cannot rename a cluster. Give the resource `aliases: [{ name: "orders" }]`',
      ],
      ...["network", "locality"].map(
        (key) => [{ servers: { ...news.servers, [key]: "another" } }, changing(key)] as const,
      ),
      [
        { servers: { ...news.servers, volumeSize: 1 } },
        "volume.size: changing volume.size on an existing cluster would shrink volumes, which OpenStack does not support. Revert the change",
      ],
    ] as const)
      deepEqual(await reasons(known, changed(change)), [text]);
  });

  it("keeps the owner recorded on the volumes after the project or stack is renamed", async () => {
    const renamed = changed({ owner: { ...news.owner, project: "store", stack: "live" } });
    const { inputs, failures } = await check(known, renamed);
    deepEqual([(inputs as typeof news).owner, failures], [news.owner, []]);
    deepEqual((inputs as typeof known).plan, known.plan);
  });

  it("reports no property to the engine, which would print the password", async () => {
    deepEqual((await check({}, changed({ rootPassword: "short" }) as never)).failures, [
      { property: "", reason: "rootPassword: must have 8 to 200 characters and contain no NUL" },
    ]);
  });

  it("refuses wrong arguments by name, in a new cluster and in a change", async () => {
    const hostKey = "must be a public host key, as printed by ssh-keyscan";
    for (const [change, text] of [
      [{ options: { vendor: "oracle" } }, 'vendor: must be "mariadb" or "percona"'],
      [
        { options: { ...news.options, configuration: { "loose-wsrep_on": 0 } } },
        "configuration.loose-wsrep_on: cannot be set, because a member does not replicate its writes without it. Remove it",
      ],
      [
        { access: { ...news.access, privateKey: "none" } },
        "access.privateKey: must be a private key in PEM or OpenSSH format",
      ],
      [{ access: { ...news.access, hostKeys: { "orders-1": "no key" } } }, `access.hostKeys.orders-1: ${hostKey}`],
      [
        { access: { ...news.access, bastion: { host: "bastion", user: "jump", hostKey: "no key" } } },
        `access.bastion.hostKey: ${hostKey}`,
      ],
      [{ rootPassword: "short" }, "rootPassword: must have 8 to 200 characters and contain no NUL"],
      [{ rootPassword: "x".repeat(201) }, "rootPassword: must have 8 to 200 characters and contain no NUL"],
      [{ rootPassword: "with\0 a NUL" }, "rootPassword: must have 8 to 200 characters and contain no NUL"],
      [
        { formerPasswords: ["former-password", "short"] },
        "formerPasswords.1: must have 8 to 200 characters and contain no NUL",
      ],
      [{ formerPasswords: "former-password" }, "formerPasswords: must be a list of passwords"],
      [
        { formerPasswords: ["password-1", "password-2", "password-3", "password-4"] },
        "formerPasswords: must have at most 3 passwords. Remove those that clients no longer use",
      ],
      [
        { rootPassword: "given-password", formerPasswords: ["given-password"] },
        "formerPasswords: must not repeat a password or include the current rootPassword. Remove the duplicate",
      ],
      [
        { formerPasswords: ["former-password", "former-password"] },
        "formerPasswords: must not repeat a password or include the current rootPassword. Remove the duplicate",
      ],
    ] as const)
      for (const olds of [{}, known]) equal((await reasons(olds, changed(change)))[0], text);
  });

  it("refuses a former password that equals the current one, even if that was kept or restored", async () => {
    const text =
      "formerPasswords: must not repeat a password or include the current rootPassword. Remove the duplicate";
    deepEqual(await reasons(known, changed({ formerPasswords: [known.rootPassword] })), [text]);
    deepEqual(
      await reasons(
        { ...known, rootPassword: "new-password", formerPasswords: [known.rootPassword] },
        changed({ rootPassword: known.rootPassword, formerPasswords: [known.rootPassword] }),
      ),
      [text],
    );
  });

  it("only warns when an existing cluster violates a newer rule, and allows other changes", async () => {
    const lenient = { ...known, options: { vendor: "mariadb", configuration: { wsrep_on: 0 } } };
    const { failures, inputs } = await check(lenient, changed({ options: lenient.options }));
    deepEqual(failures, []);
    deepEqual(unwrapped(inputs), lenient);
    ok(
      fleet.printed.some((line) => line.startsWith("[orders] configuration.wsrep_on ")),
      fleet.printed.join(),
    );
    const grown = await check(lenient, changed({ ...of(1, 2, 3, 4, 5), options: lenient.options }));
    deepEqual([grown.failures, Object.keys((grown.inputs as typeof known).plan)], [[], ["members 3 to 5"]]);
  });

  describe("a setting's name", () => {
    const set = (...settings: string[]) =>
      changed({
        options: { vendor: "mariadb", configuration: Object.fromEntries(settings.map((setting) => [setting, 500])) },
      });
    const refusal =
      "configuration.max_conections: is not a MariaDB setting. Did you mean max_connections? Correct the name or remove the setting";

    it("is refused if it has a typo and the cluster does not use it yet", async () => {
      for (const olds of [{}, known]) deepEqual(await reasons(olds, set("max_conections")), [refusal]);
      deepEqual(
        await reasons(
          {},
          changed({ options: { vendor: "mariadb", configuration: { max_conections: runtime.unknownValue } } }),
        ),
        [refusal],
      );
    });

    it("is never refused if the cluster already uses it", async () => {
      const olds = { ...known, ...set("max_conections", "no_such_option") };
      for (const settings of [["max_conections"], ["max_conections", "max_connections"]])
        deepEqual(await reasons(olds, set(...settings)), []);
      deepEqual(fleet.printed, []);
    });

    it("causes a warning before a new cluster's steps if it is unknown", async () => {
      deepEqual(await reasons({}, set("no_such_option")), []);
      deepEqual(fleet.printed.slice(0, 2), [
        "[orders] warning: configuration.no_such_option is not a known MariaDB setting. `pulumi up` will refuse it unless a later release or a plugin in the image provides it",
        "[orders] install orders-1 orders-2 orders-3",
      ]);
    });
  });

  describe("the title and steps of an update", () => {
    const again = [
      "install orders-2",
      "mount orders-2",
      "configure orders-2",
      "join orders-2",
      "verify orders-1 orders-2 orders-3",
    ];
    const made = (server: string) => ({
      members: news.members.map((each) => (each.name === "orders-2" ? { ...each, server } : each)),
    });
    for (const [title, change, steps] of [
      [
        "members 3 to 5",
        of(1, 2, 3, 4, 5),
        [
          "install orders-4 orders-5",
          "mount orders-4 orders-5",
          "configure orders-1 orders-2 orders-3 orders-4 orders-5",
          "join orders-4",
          "join orders-5",
          "verify orders-1 orders-2 orders-3 orders-4 orders-5",
        ],
      ],
      ["members 3 to 1", of(1), ["configure orders-1", "leave orders-3", "leave orders-2", "verify orders-1"]],
      [
        "orders-4 for orders-2",
        of(1, 3, 4),
        [
          "install orders-4",
          "mount orders-4",
          "configure orders-1 orders-3 orders-4",
          "join orders-4",
          "leave orders-2",
          "verify orders-1 orders-3 orders-4",
        ],
      ],
      ["replace orders-2", made("another"), again],
      [
        "replace orders-2",
        { ...made(runtime.unknownValue), replace: ["orders-2"], servers: { ...news.servers, memberOverrides: {} } },
        again,
      ],
      ["change deletionProtection", { deletionProtection: false }, []],
      [
        "members 3 to 1, change access, deletionProtection",
        { ...of(1), access: { ...news.access, user: "admin" }, deletionProtection: false },
        ["configure orders-1", "leave orders-3", "leave orders-2", "verify orders-1"],
      ],
      ["recover from orders-2", { recovery: { from: "orders-2", evidence: "3f9c00112233" } }, []],
      [
        "members 3 to 1, recover from orders-2, change deletionProtection",
        { ...of(1), recovery: { from: "orders-2", evidence: "3f9c00112233" }, deletionProtection: false },
        ["configure orders-1", "leave orders-3", "leave orders-2", "verify orders-1"],
      ],
      ["replace orders-2, change forget", { ...made("another"), forget: ["orders-4"] }, again],
    ] as const)
      it(`${title}, ${steps.length} steps`, async () => {
        const { inputs, failures } = await check(known, changed(change));
        deepEqual(failures, []);
        deepEqual(inputs.plan, { [title]: steps });
      });

    const [old, first, second] = [known.rootPassword, "first-password", "second-password"];
    for (const [title, olds, change, step] of [
      ["change rootPassword", {}, { rootPassword: first }, "new password, 1 former password revoked"],
      [
        "change rootPassword, formerPasswords",
        {},
        { rootPassword: first, formerPasswords: [old] },
        "new password, 1 former password still valid",
      ],
      [
        "change formerPasswords",
        { rootPassword: first, formerPasswords: [old] },
        { rootPassword: first },
        "1 former password revoked",
      ],
      ["change formerPasswords", {}, { formerPasswords: [first] }, "1 former password still valid"],
      [
        "change rootPassword, formerPasswords",
        { rootPassword: first, formerPasswords: [old] },
        { rootPassword: second, formerPasswords: [first] },
        "new password, 1 former password revoked, 1 former password still valid",
      ],
      [
        "change rootPassword",
        { formerPasswords: [first, second] },
        { rootPassword: "third-password", formerPasswords: [first, second] },
        "new password, 1 former password revoked, 2 former passwords still valid",
      ],
    ] as const)
      it(`${title}: ${step}`, async () => {
        const { inputs, failures } = await check({ ...known, ...olds } as never, changed(change) as never);
        deepEqual(
          [failures, inputs.plan],
          [[], { [title]: [`secure orders-1 (${step})`, "verify orders-1 orders-2 orders-3"] }],
        );
        for (const password of [old, first, second, "third-password"])
          ok(!`${JSON.stringify(inputs.plan)}${fleet.printed.join()}`.includes(password));
      });

    it("use Redis's password argument, and list settings separately from passwords", async () => {
      const options = { vendor: "redis", persistence: "every-second", configuration: {} };
      const six = ["1-1", "1-2", "2-1", "2-2", "3-1", "3-2"].map((number) => `sessions-${number}`);
      const redis = { ...known, datastore: "redis", options, members: six.map(member) };
      const { inputs } = await check(redis, {
        ...redis,
        rootPassword: first,
        formerPasswords: [old],
        options: { ...options, maxMemory: "1gb" },
      });
      const [title, lines] = Object.entries(inputs.plan as Record<string, string[]>)[0]!;
      deepEqual(
        [title, lines],
        [
          "change maxMemory, password, formerPasswords",
          [
            `configure ${six.join(" ")} (maxmemory live)`,
            `secure ${six.join(" ")} (new password, 1 former password still valid)`,
            `verify ${six.join(" ")}`,
          ],
        ],
      );
    });

    it("treat an unknown password as possibly changed", async () => {
      const { inputs } = await check(known, changed({ rootPassword: runtime.unknownValue }));
      deepEqual(inputs.plan, {
        "change rootPassword": ["secure orders-1 (password may change)", "verify orders-1 orders-2 orders-3"],
      });
    });

    it("name an argument that was only removed", async () => {
      deepEqual(
        Object.keys((await check({ ...known, replace: ["orders-2"] }, changed({ replace: [] }))).inputs.plan as object),
        ["change replace"],
      );
      deepEqual(
        Object.keys(
          (
            await check(
              { ...known, recovery: { from: "orders-2", evidence: "3f9c00112233" } },
              changed({ recovery: undefined }),
            )
          ).inputs.plan as object,
        ),
        ["change recovery"],
      );
    });
  });

  describe("a flavor change", () => {
    withAccess(anna);
    const small = { ...known, servers: { ...news.servers, memberOverrides: { "orders-2": { flavor: "m1.medium" } } } };
    for (const [title, servers, steps] of [
      [
        "flavor to m1.large",
        { ...news.servers, flavor: "m1.large" },
        [
          "resize orders-1 (m1.large)",
          "resize orders-2 (m1.large)",
          "resize orders-3 (m1.large)",
          "verify orders-1 orders-2 orders-3",
        ],
      ],
      [
        "flavor of orders-1, orders-3 to m1.large",
        { ...small.servers, flavor: "m1.large" },
        ["resize orders-1 (m1.large)", "resize orders-3 (m1.large)", "verify orders-1 orders-2 orders-3"],
      ],
      [
        "flavor of orders-2 to m1.small",
        news.servers,
        ["resize orders-2 (m1.small)", "verify orders-1 orders-2 orders-3"],
      ],
    ] as const)
      it(`is previewed as "${title}"`, async () => {
        const { inputs, failures } = await check(title === "flavor to m1.large" ? known : small, changed({ servers }));
        deepEqual([failures, inputs.plan], [[], { [title]: steps }]);
      });
  });

  describe("a flavor change without access to Nova", () => {
    withAccess();
    it("is accepted if the OpenStack provider has credentials, which do not count as a change", async () => {
      const login = { authUrl: "https://cloud/v3", userName: "anna", tenantName: "shop", password: "hush" };
      const { failures, inputs } = await check(
        known,
        changed({ login, servers: { ...news.servers, flavor: "m1.large" } }),
      );
      deepEqual([failures, Object.keys(inputs.plan as object)], [[], ["flavor to m1.large"]]);
      deepEqual((await check(known, changed({ login }))).inputs.plan, known.plan);
    });
    it("is refused with instructions for providing credentials", async () =>
      deepEqual(await reasons(known, changed({ servers: { ...news.servers, flavor: "m1.large" } })), [
        "flavor: cannot be changed for orders-1, orders-2, orders-3 without access to Nova: provide OpenStack credentials where `pulumi` runs: OS_CLOUD with a clouds.yaml, OS_AUTH_URL and the related variables, or the `cloud` argument. Otherwise, revert the change",
      ]));
  });

  describe("overrides", () => {
    const overridden = (memberOverrides?: object, numbers = [1, 2, 3]) => ({
      ...known,
      ...of(...numbers),
      servers: { ...news.servers, memberOverrides },
    });
    const [large, more] = [{ flavor: "m1.large" }, { networks: ["storage"] }];
    for (const [what, olds, wanted] of [
      ["come with a member that comes", overridden(), overridden({ "orders-4": large }, [1, 2, 3, 4])],
      ["go with a member that goes", overridden({ "orders-3": large }), overridden(undefined, [1, 2])],
      [
        "change for a member that comes, beside those that stay",
        overridden({ "orders-1": more }),
        overridden({ "orders-1": more, "orders-4": large }, [1, 2, 4]),
      ],
    ] as const)
      it(`${what}`, async () => deepEqual(await reasons(olds, wanted), []));

    for (const [what, olds, wanted] of [
      ["are not added", overridden(), overridden({ "orders-1": more }, [1, 2, 3, 4])],
      [
        "are not added beside another's",
        overridden(),
        overridden({ "orders-1": more, "orders-4": large }, [1, 2, 3, 4]),
      ],
      [
        "are not changed",
        overridden({ "orders-1": more }),
        overridden({ "orders-1": { networks: ["backup"] } }, [1, 2]),
      ],
      ["are not taken back", overridden({ "orders-1": more }), overridden(undefined, [1, 2])],
    ] as const)
      it(`of remaining members ${what}, even when other members join or leave`, async () =>
        deepEqual(await reasons(olds, wanted), [
          "memberOverrides: changing memberOverrides on an existing cluster is not supported. Revert the change",
        ]));
  });

  it("accepts a new member whose address and server are still unknown", async () => {
    const { inputs, failures } = await check(
      known,
      changed({
        members: [
          ...news.members,
          {
            ...member("orders-4"),
            address: runtime.unknownValue,
            server: runtime.unknownValue,
            volume: runtime.unknownValue,
          },
        ],
      }),
    );
    deepEqual(failures, []);
    deepEqual(Object.keys(inputs.plan as object), ["members 3 to 4"]);
  });

  it("treats unknown values at any depth as neither invalid nor changed", () =>
    fc.assert(
      fc.asyncProperty(
        fc.constantFrom<object | undefined>(undefined, known),
        withUnknown(news, ["datastore", "owner"]),
        async (olds, wanted) => {
          deepEqual(await reasons(olds, wanted), []);
        },
      ),
      { numRuns: 60 },
    ));

  it("treats unknown members as unchanged", async () => {
    deepEqual(await reasons(known, changed({ members: runtime.unknownValue })), []);
    deepEqual(await reasons({}, changed({ members: runtime.unknownValue })), []);
  });

  it("neither regenerates nor refuses an unknown password", async () => {
    for (const olds of [{}, known]) {
      const { inputs, failures } = await check(olds, changed({ rootPassword: runtime.unknownValue }));
      deepEqual(failures, []);
      equal(unwrapped(inputs).rootPassword, runtime.unknownValue);
    }
  });
});
