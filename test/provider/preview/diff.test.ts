import { deepEqual, ok, rejects } from "node:assert/strict";
import { runtime } from "@pulumi/pulumi";
import fc from "fast-check";
import { diff } from "../../../provider/lifecycle";
import { diffCluster as diffDocument } from "../../../provider/preview/diff";
import { running } from "../datastores/cassandra/model";
import { all, sight, type Seen } from "../datastores/galera/model";
import { known, of } from "../../support/document";
import { Fleet } from "../../support/fleet";
import { withUnknown } from "../../support/wire";

const members = known.members.map(({ name }) => name);
const stored = (observed: Seen, status: "ready" | "failed" = "ready") => ({
  ...known,
  stateVersion: 1 as const,
  status,
  known: known.members,
  seen: observed,
  unreached: [] as string[],
  pins: {},
});
const seenAs = (...words: string[]): Seen =>
  Object.fromEntries(words.map((word, index) => [`orders-${index + 1}`, sight(word, words.length)]));
const healthy = stored(all(members, "synced"));
/** A state whose refusal does not go away by itself. */
const emptied = stored(seenAs("emptied", "synced/2", "synced/2"));
const replaced = (...servers: string[]) => ({
  ...known,
  members: known.members.map((each, index) => ({ ...each, server: servers[index] ?? each.server })),
});

describe("diff", () => {
  let fleet: Fleet;
  beforeEach(() => {
    fleet = new Fleet({});
  });
  afterEach(() => {
    fleet.end();
    deepEqual(fleet.dialled, [], "diff may reach no guest");
  });

  it("is empty and prints nothing for an unchanged cluster", async () => {
    deepEqual(await diff("orders", healthy, known), {});
    deepEqual(fleet.printed, []);
  });

  it("reports no change for a different login, although the engine compares all inputs", async () => {
    const login = { cloud: "shop" };
    deepEqual(
      [await diff("orders", healthy, { ...known, login }), await diff("orders", { ...healthy, login }, known)],
      [{ changes: false }, { changes: false }],
    );
    deepEqual(await diff("orders", healthy, { ...known, login, deletionProtection: false }), {});
    deepEqual(fleet.printed, []);
  });

  it("lets the engine find the changed inputs, and never replaces the resource", async () => {
    deepEqual(await diff("orders", healthy, { ...replaced("new", "new", "new"), deletionProtection: false }), {});
  });

  it("reports a change after a failed run, even if a refresh cleared the engine's record of the failure", async () => {
    deepEqual(await diff("orders", stored({}, "failed"), known), { changes: true });
    ok(fleet.printed[0]!.startsWith("[orders] the last run failed"));
  });

  it("describes a password rotation and a revocation without showing any password", async () => {
    const rotated = { ...known, rootPassword: "new-password", formerPasswords: [known.rootPassword] };
    const dropped = { ...known, rootPassword: "new-password" };
    deepEqual(await diff("orders", healthy, rotated), {});
    deepEqual(await diff("orders", { ...healthy, ...rotated }, dropped), {});
    deepEqual(
      fleet.printed,
      ["new password, 1 former password still valid", "1 former password revoked"].flatMap((step) => [
        `[orders] secure orders-1 (${step})`,
        `[orders] verify ${members.join(" ")}`,
      ]),
    );
  });

  it("refuses a password change during maintenance and names the arguments", () =>
    rejects(
      diff("orders", healthy, {
        ...known,
        maintenance: true,
        rootPassword: "new-password",
        formerPasswords: [known.rootPassword],
      }),
      {
        message:
          "orders: cannot change rootPassword, formerPasswords while the cluster is in maintenance. Set maintenance to false together with this change, or revert the change",
      },
    ));

  it("allows any password change if the cluster never started", async () => {
    deepEqual(
      await diff("orders", stored(all(members, "blank"), "failed"), { ...known, rootPassword: "new-password" }),
      { changes: true },
    );
    deepEqual(fleet.printed[4], "[orders] bootstrap orders-1");
  });

  it("defers all steps if the run contacts no member", async () => {
    deepEqual(
      await diff("orders", stored(seenAs("synced/2", "synced/2", "whole:9")), { ...known, deletionProtection: false }),
      {},
    );
    deepEqual(fleet.printed, [
      "[orders] deferred to the next run: join orders-3",
      `[orders] deferred to the next run: verify ${members.join(" ")}`,
    ]);
  });

  it("prints the plan for the last observed state, prefixed with the cluster's name", async () => {
    await diff("orders", stored({ ...all(members, "synced/2"), "orders-3": sight("whole:95", 3) }), known);
    deepEqual(fleet.printed, ["[orders] join orders-3", "[orders] verify orders-1 orders-2 orders-3"]);
  });

  it("prints the remaining steps after a failed create", async () => {
    await diff("orders", stored(all(members, "blank"), "failed"), known);
    deepEqual(
      fleet.printed.slice(1),
      [
        "install orders-1 orders-2 orders-3",
        "mount orders-1 orders-2 orders-3",
        "configure orders-1 orders-2 orders-3",
        "bootstrap orders-1",
        "secure orders-1",
        "join orders-2",
        "join orders-3",
        "verify orders-1 orders-2 orders-3",
      ].map((line) => `[orders] ${line}`),
    );
  });

  for (const [server, which] of [
    ["another", "replaced"],
    [runtime.unknownValue, "about to be replaced"],
  ] as const)
    it(`treats a server that was ${which} as new`, async () => {
      await diff("orders", healthy, replaced("server-of-orders-1", server));
      deepEqual(
        fleet.printed,
        [
          "install orders-2",
          "mount orders-2",
          "configure orders-2",
          "join orders-2",
          "verify orders-1 orders-2 orders-3",
        ].map((line) => `[orders] ${line}`),
      );
    });

  it("plans the removal of leaving members and reconfigures the others", async () => {
    const five = {
      ...stored(all(["orders-1", "orders-2", "orders-3", "orders-4", "orders-5"], "synced")),
      ...of(1, 2, 3, 4, 5),
      known: of(1, 2, 3, 4, 5).members,
    };
    deepEqual(await diff("orders", five, { ...known, ...of(1, 2, 4) }), {});
    deepEqual(
      fleet.printed,
      [
        "configure orders-1 orders-2 orders-4",
        "leave orders-5",
        "leave orders-3",
        "verify orders-1 orders-2 orders-4",
      ].map((line) => `[orders] ${line}`),
    );
  });

  it("describes each stage of a CA rotation, including an interrupted one", async () => {
    const said = async (olds: object, authorities: string[]) => {
      fleet.printed.length = 0;
      await diff("orders", olds as never, { ...known, authorities } as never);
      return fleet.printed
        .map((line) => line.replace("[orders] ", ""))
        .filter((line) => /^(configure|restart)/.test(line));
    };
    deepEqual(await said(healthy, ["1", "2"]), ["configure orders-1 orders-2 orders-3 (trusts authorities 1, 2)"]);
    const both = { ...stored(seenAs("synced,by=1+2", "synced,by=1+2", "synced,by=1+2")), authorities: ["1", "2"] };
    deepEqual(await said(both, ["2", "1"]), [
      "configure orders-1 orders-2 orders-3 (certificates signed by authority 2)",
    ]);
    const signed = {
      ...both,
      seen: seenAs("synced,by=2+1", "synced,by=2+1", "synced,by=2+1"),
      authorities: ["2", "1"],
    };
    deepEqual(await said(signed, ["2"]), [
      "configure orders-1 orders-2 orders-3 (drops authority 1)",
      "restart orders-1",
      "restart orders-2",
      "restart orders-3",
    ]);
    const cut = {
      ...both,
      seen: seenAs("synced,by=1+2", "synced,by=2+1", "synced"),
      authorities: ["2", "1"],
      status: "failed",
    };
    deepEqual(await said(cut, ["2", "1"]), [
      "configure orders-3 (trusts authorities 2, 1)",
      "configure orders-1 orders-3 (certificates signed by authority 2)",
    ]);
  });

  describe("a refusal", () => {
    const fails = (olds: typeof healthy, news: object, words: RegExp) =>
      rejects(diff("orders", olds, { ...known, ...news }), words);

    it("fails the diff, names the cluster and advises a refresh", () =>
      fails(
        emptied,
        {},
        /^Error: orders: refused: cannot bootstrap or join a cluster with a member whose data has disappeared.*This is based on the last observed state\. After you fix the problem, run `pulumi refresh`\.$/,
      ));

    it("has no stack trace for Pulumi to print", () => rejects(diff("orders", emptied, known as never), { stack: "" }));

    it("fails the diff regardless of other changes", async () => {
      for (const change of [of(1, 2, 3, 4, 5), { deletionProtection: false, forget: [] }, { forget: ["orders-4"] }])
        await fails(emptied, change, /data has disappeared/);
    });

    it("is only printed if the change needs no guest", async () => {
      for (const change of [{ deletionProtection: false }, { access: { ...known.access, user: "admin" } }])
        deepEqual(await diff("orders", emptied, { ...known, ...change }), {});
      ok(
        fleet.printed.length === 2 && fleet.printed.every((line) => line.startsWith("[orders] refused: ")),
        fleet.printed.join(),
      );
    });

    it("is only printed for a failed cluster if only deletionProtection changes", async () => {
      deepEqual(await diff("orders", { ...emptied, status: "failed" }, { ...known, deletionProtection: false }), {
        changes: true,
      });
      await fails(
        { ...emptied, status: "failed" },
        { access: { ...known.access, user: "admin" } },
        /data has disappeared/,
      );
    });
  });

  describe("transient member states", () => {
    for (const word of ["starting", "joining", "donor"])
      it(`ignores a member that was ${word}`, async () => {
        deepEqual(await diff("orders", stored(seenAs("synced", "synced", word)), known), {});
        deepEqual(fleet.printed, []);
      });

    it("rejoins a member that was running outside the cluster", async () => {
      deepEqual(await diff("orders", stored(seenAs("synced/2", "synced/2", "split")), known), { changes: true });
      deepEqual(fleet.printed, [
        "[orders] stop orders-3",
        "[orders] join orders-3",
        `[orders] verify ${members.join(" ")}`,
      ]);
    });

    for (const [words, lost] of [
      ["starting whole:5 whole:9", "orders-1"],
      ["unreachable starting whole:9", "orders-2"],
      ["split starting split", "orders-1 orders-2 orders-3"],
    ] as const)
      it(`plans a recovery if no cluster was running: ${words}`, async () => {
        deepEqual(await diff("orders", stored(seenAs(...words.split(" "))), known), { changes: true });
        deepEqual(fleet.printed, [`[orders] stop ${lost}`, "[orders] recover"]);
      });

    it("treats a member that was never reached as new", async () => {
      await diff("orders", stored(seenAs("synced/2", "synced/2", "unreachable"), "failed"), known);
      deepEqual(
        fleet.printed.slice(1),
        [
          "install orders-3",
          "mount orders-3",
          "configure orders-3",
          "join orders-3",
          "verify orders-1 orders-2 orders-3",
        ].map((line) => `[orders] ${line}`),
      );
    });

    it("plans a normal leave for an unreached member, even if it is in `forget`", async () => {
      for (const forget of [undefined, ["orders-3"]]) {
        fleet.printed.length = 0;
        await diff("orders", stored(seenAs("synced", "synced", "unreachable")), { ...known, ...of(1, 2), forget });
        deepEqual(
          fleet.printed,
          ["configure orders-1 orders-2", "leave orders-3", "verify orders-1 orders-2"].map(
            (line) => `[orders] ${line}`,
          ),
        );
      }
    });
  });

  it("lists the steps that remove an unreached, forgotten Cassandra member", async () => {
    const ring = { datastore: "cassandra", options: { racks: ["az1"] } };
    const four = of(1, 2, 3, 4).members;
    const observed = running(four.map(({ name }) => name));
    const olds = { ...stored({}), ...ring, seen: observed, members: four, known: four, unreached: ["orders-4"] };
    await diff("orders", olds, { ...known, ...ring, forget: ["orders-4"] });
    deepEqual(fleet.printed.map((line) => line.replace("[orders] ", "")).slice(1), [
      "repair orders-1 (the token ranges of orders-4)",
      "remove orders-1 (orders-4 is permanently gone)",
      "verify orders-1 orders-2 orders-3",
      "leave orders-4 (only if orders-4 can be reached again)",
    ]);
  });

  describe("a requested replacement", () => {
    const again = { ...replaced("server-of-orders-1", runtime.unknownValue), replace: ["orders-2"] };

    it("is planned while all others run", async () => {
      deepEqual(await diff("orders", healthy, again), {});
      deepEqual(
        fleet.printed.map((line) => line.replace("[orders] ", "")),
        [
          "install orders-2",
          "mount orders-2",
          "configure orders-2",
          "join orders-2",
          "verify orders-1 orders-2 orders-3",
        ],
      );
    });

    it("is refused while another member is down, or if two servers would be replaced", async () => {
      const refusal = (missing: string) =>
        new RegExp(
          `orders: refused: cannot replace a member's server unless all other members are running.*get ${missing} running first, with a \`pulumi up\` without \`replace\``,
        );
      await rejects(diff("orders", stored(seenAs("synced/2", "synced/2", "whole:9")), again), refusal("orders-3"));
      await rejects(
        diff("orders", healthy, { ...replaced("another", "another"), replace: ["orders-2"] }),
        refusal("orders-1"),
      );
      await rejects(
        diff("orders", healthy, { ...again, members: [...again.members, ...of(4).members] }),
        refusal("orders-4"),
      );
    });

    it("is allowed if the replaced member is the one that is down", async () => {
      deepEqual(await diff("orders", stored(seenAs("synced/2", "whole:9", "synced/2")), again), {});
    });

    it("is no longer refused once the new server exists", async () => {
      deepEqual(
        await diff("orders", stored(seenAs("synced/2", "synced/2", "whole:9")), { ...known, replace: ["orders-2"] }),
        {},
      );
      deepEqual(fleet.printed, ["[orders] join orders-3", "[orders] verify orders-1 orders-2 orders-3"]);
    });
  });

  it("refuses to change the options that determine Cassandra's data placement", async () => {
    const ring = { datastore: "cassandra", options: { racks: ["az1"], dataCenter: "dc1" } };
    const changes = {
      numTokens: { numTokens: 4 },
      dataCenter: { dataCenter: "dc2" },
      availabilityZones: { racks: ["az2"] },
    };
    for (const [name, change] of Object.entries(changes))
      await rejects(
        diff("orders", { ...stored({}), ...ring }, { ...known, ...ring, options: { ...ring.options, ...change } }),
        new RegExp(`cannot change ${name} on an existing cluster`),
      );
  });

  it("refuses to change immutable options of a running cluster, but lets a failed one change options", async () => {
    const news = { ...known, options: { ...known.options, configuration: { max_connections: 501 } } };
    await rejects(
      diff("orders", healthy, { ...news, options: { ...news.options, vendor: "percona" } }),
      /cannot change vendor on an existing cluster\. Revert the change/,
    );
    deepEqual(await diff("orders", stored({}, "failed"), news), { changes: true });
  });

  it("refuses to change a setting that is fixed at initialization, and shows its original value", async () => {
    const news = {
      ...known,
      options: { ...known.options, configuration: { ...known.options.configuration, innodb_page_size: "32K" } },
    };
    await rejects(
      diff("orders", healthy, news),
      /^Error: orders: configuration\.innodb_page_size cannot change, because the data was initialized with the value 16384\. Revert it/,
    );
    deepEqual(await diff("orders", stored({}, "failed"), news), { changes: true });
  });

  describe("a version change", () => {
    const versioned = (version: string, image = "debian-13") => ({
      ...known,
      options: { ...known.options, version },
      servers: { ...known.servers, image },
    });
    const anew = (name: string) => [
      `rebuild ${name} (debian-13, 10.11 to 11.8)`,
      `install ${name} (10.11 to 11.8)`,
      `mount ${name}`,
      `configure ${name}`,
      `join ${name}`,
      `upgrade ${name} (system tables of 11.8)`,
    ];
    const expected = [
      ...members.flatMap(anew),
      `configure ${members.join(" ")} (defaults of 11.8)`,
      `verify ${members.join(" ")}`,
    ].map((line) => `[orders] ${line}`);

    it("lists each member's upgrade in order, from the observed version or else the configured one", async () => {
      deepEqual(await diff("orders", stored(all(members, "synced,is=10.11")), versioned("11.8")), {});
      deepEqual(fleet.printed.splice(0), expected);
      deepEqual(
        await diff("orders", { ...healthy, options: { ...known.options, version: "10.11" } }, versioned("11.8")),
        {},
      );
      deepEqual(fleet.printed, expected);
    });

    it("is refused without a new image, on an unsupported path, or as a downgrade", async () => {
      const now = stored(all(members, "synced,is=10.11"));
      await rejects(
        diff("orders", now, versioned("11.8", known.servers.image)),
        /orders: refused: cannot change `version` without changing `image`/,
      );
      await rejects(
        diff("orders", now, versioned("12.3")),
        /orders: refused: cannot upgrade between these major versions, because the vendor does not support that path/,
      );
      await rejects(
        diff("orders", now, versioned("10.6")),
        /orders: refused: cannot downgrade a member whose data were opened by a newer version/,
      );
    });

    it("upgrades only the canary first", async () => {
      deepEqual(
        await diff("orders", stored(all(members, "synced,is=10.11")), {
          ...versioned("11.8"),
          rollout: { canary: true },
        }),
        {},
      );
      deepEqual(
        fleet.printed,
        [
          ...anew(members.at(-1)!),
          `verify ${members.join(" ")}`,
          `canary: the next run changes ${members.slice(0, -1).join(" ")}`,
        ].map((line) => `[orders] ${line}`),
      );
    });
  });

  it("shows which volumes grow, and to what size", async () => {
    deepEqual(await diff("orders", healthy, { ...known, servers: { ...known.servers, volumeSize: 20 } }), {});
    deepEqual(fleet.printed, [
      "[orders] mount orders-1 orders-2 orders-3 (20 GiB)",
      "[orders] verify orders-1 orders-2 orders-3",
    ]);
  });

  it("shows how each setting is applied, and which members restart", async () => {
    const of = async (options: object) => {
      fleet.printed.length = 0;
      deepEqual(await diff("orders", healthy, { ...known, options: { ...known.options, ...options } }), {});
      return fleet.printed;
    };
    deepEqual(await of({ configuration: { max_connections: "501" } }), [
      "[orders] configure orders-1 orders-2 orders-3 (max_connections live)",
      "[orders] verify orders-1 orders-2 orders-3",
    ]);
    deepEqual(await of({ configuration: { max_connections: "501", performance_schema: "ON" } }), [
      "[orders] configure orders-1 orders-2 orders-3 (max_connections live, performance_schema at a restart)",
      "[orders] restart orders-1",
      "[orders] restart orders-2",
      "[orders] restart orders-3",
      "[orders] verify orders-1 orders-2 orders-3",
    ]);
    deepEqual(await of({ restartTrigger: "1" }), [
      "[orders] configure orders-1 orders-2 orders-3 (restartTrigger at a restart)",
      "[orders] restart orders-1",
      "[orders] restart orders-2",
      "[orders] restart orders-3",
      "[orders] verify orders-1 orders-2 orders-3",
    ]);
  });

  it("warns about a newly added setting that the observed version does not have", async () => {
    const wanting = (...settings: string[]) => ({
      ...known,
      options: { vendor: "mariadb", configuration: Object.fromEntries(settings.map((setting) => [setting, 500])) },
    });
    const of = async (version: string, olds: object, news: object) => {
      fleet.printed.length = 0;
      const observed = Object.fromEntries(
        Object.entries(healthy.seen).map(([name, each]) => [name, { ...(each as object), version }]),
      );
      await diff("orders", { ...healthy, ...olds, seen: observed } as never, news as never);
      return fleet.printed.filter((line) => line.includes("warning"));
    };
    const wanted = wanting("max_connections", "max_tmp_total_space_usage");
    deepEqual(await of("10.11", {}, wanted), [
      "[orders] warning: configuration.max_tmp_total_space_usage exists in MariaDB 11.8, but is not a known MariaDB 10.11 setting. " +
        "`pulumi up` will refuse it unless a later release or a plugin in the image provides it",
    ]);
    deepEqual(
      [await of("11.8", {}, wanted), await of("10.11", wanted, { ...wanted, deletionProtection: false })],
      [[], []],
    );
  });

  it("treats unknown members as unchanged, as `destroy --target` requires", async () => {
    for (const status of ["ready", "failed"] as const)
      deepEqual(await diffDocument("orders", stored({}, status), { ...known, members: runtime.unknownValue }), {});
  });

  it("says that the preview omits the steps for unknown settings and servers", async () => {
    const later = {
      ...known,
      options: { ...known.options, configuration: { max_connections: runtime.unknownValue } },
      servers: { ...known.servers, volumeSize: runtime.unknownValue, flavor: runtime.unknownValue },
    };
    await diff("orders", healthy, later as never);
    deepEqual(fleet.printed, [
      "[orders] configuration, flavor, volume.size: unknown until other resources are created, so this preview omits the resulting steps, which may include restarts",
    ]);
  });

  it("accepts unknown values at any depth", () =>
    fc.assert(
      fc.asyncProperty(withUnknown(known, ["datastore", "owner"]), async (news) => {
        deepEqual(await diffDocument("orders", healthy, news as never), {});
      }),
      { numRuns: 100 },
    ));
});
