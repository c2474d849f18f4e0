import { equal, match } from "node:assert/strict";
import { predictMemberStatuses } from "../../../provider/core/predict";
import { datastoreByName } from "../../../provider/datastores";
import { planFromStoredState } from "../../../provider/preview/storedPlan";
import { checkRequirementsInputs } from "../../../provider/preview/requirements";
import { news } from "../../support/document";

const regionsOf = (layout: string) =>
  Object.fromEntries(layout.split(" ").map((entry) => entry.split(":") as [string, string]));

describe("the requirements of a cluster with regions", () => {
  const single = { flavor: "m1.small", image: "debian-12", network: "private", volumeSize: 10 };
  const [A, B] = [{ name: "A" }, { name: "B", flavor: "big" }];
  const requestOf = (layout: string, regions: object[] = [A, B]) => {
    const memberRegions = regionsOf(layout);
    return { cluster: "db", members: Object.keys(memberRegions), servers: { ...single, regions, memberRegions } };
  };
  const factsOf = (flavors: object, limit: number) => ({
    flavors,
    images: {},
    networks: {},
    quotas: { instances: { limit, used: 0 } },
  });
  const none = factsOf({}, 9);
  const current = requestOf("db-1:A db-2:B db-3:A");
  async function reasons(
    olds: object,
    request: object,
    { facts = { A: none, B: none }, lost, before }: Record<string, object> = {},
  ) {
    const document = { datastore: "galera", options: news.options, access: news.access, regions: { lost } };
    const inputs = { ...request, document, facts: { ...none, regions: facts }, before };
    return (await checkRequirementsInputs(olds, inputs as never)).failures!.map(({ reason }) => reason).join("\n");
  }

  it("count only a region's own members against its quota, and check its own flavor", async () => {
    equal(
      await reasons({}, current, { facts: { A: factsOf({ big: "none" }, 2), B: factsOf({ "m1.small": "none" }, 1) } }),
      "",
    );
    match(
      await reasons({}, current, { facts: { A: factsOf({}, 1), B: factsOf({ big: "none" }, 1) } }),
      /in A: .* 2 instances .*\n.*in B: cannot find the flavor "big"/,
    );
    equal(
      await reasons(current, requestOf("db-1:A db-2:B db-3:A db-4:B"), {
        facts: { A: factsOf({}, 0), B: factsOf({}, 1) },
      }),
      "",
    );
  });

  it("refuse to move a member, with overrides that keep it", async () => {
    const regions = [A, B, { name: "C" }];
    match(
      await reasons(current, requestOf("db-1:A db-2:B db-3:C", regions)),
      /`memberOverrides: \{ "db-3": \{ region: "A" \} \}`/,
    );
    equal(await reasons(current, requestOf("db-1:A db-2:B db-3:A db-4:C", regions)), "");
    match(await reasons(current, { ...current, servers: single }), /cannot be removed/);
    match(
      await reasons(current, requestOf("db-1:A db-2:B db-3:A", [A, { ...B, network: "other" }])),
      /regions.network: .* with "private"/,
    );
  });

  it("accept regions for an existing cluster only if its members stay in the first", async () => {
    const [olds, request] = [{ cluster: "db", members: ["db-1"], servers: single }, requestOf("db-1:A db-2:B")];
    const stateIn = (region: string) => ({
      before: { resource: "db", servers: {}, volumes: [], regions: { "db-1": region } },
    });
    equal(await reasons(olds, request, stateIn("A")), "");
    match(await reasons(olds, request, stateIn("B")), /must begin with B/);
  });

  it("refuse what would need the API of a lost region", async () => {
    const lost = { lost: ["B"] };
    equal(await reasons(current, current, { ...lost, facts: { A: none, B: factsOf({ big: "none" }, 0) } }), "");
    match(await reasons({}, current, lost), /lost region in a new cluster/);
    match(await reasons(current, requestOf("db-1:A db-2:B db-3:A db-4:B"), lost), /cannot create a server for db-4/);
    match(await reasons(current, { ...current, replace: ["db-2"] }, lost), /cannot create a server for db-2/);
    match(await reasons(current, requestOf("db-1:A db-3:A"), lost), /cannot remove db-2 in the run that marks/);
    const before = { resource: "db", servers: {}, volumes: [], cluster: { lostAddresses: { "db-2": "" } } };
    match(await reasons(current, { ...current, replace: ["db-2"] }, { before }), /until its region has rejoined/);
    const withKey = (publicKey: string) => ({ ...current, servers: { ...current.servers, publicKey } });
    match(
      await reasons(withKey("ssh-ed25519 AAAA"), withKey("ssh-ed25519 BBBB"), lost),
      /SSH key while a region is lost/,
    );
  });
});

describe("the preview of a lost region", () => {
  /** Returns the plan for a healthy cluster in which the region B is marked as lost. */
  function planOf(datastore: string, options: Record<string, unknown>, layout: string, acceptDataLoss?: string[]) {
    const memberRegions = regionsOf(layout);
    const known = Object.entries(memberRegions).map(([name, region]) => ({
      name,
      region,
      address: name,
      server: name,
      volume: name,
    }));
    const common = {
      datastore,
      owner: news.owner,
      rootPassword: "the password",
      options,
      servers: { ...news.servers, memberRegions },
    };
    const forget = known.filter(({ region }) => region === "B").map(({ name }) => name);
    const { lines, steps } = planFromStoredState(
      {
        ...common,
        members: known,
        known,
        seen: predictMemberStatuses(datastoreByName(datastore).model, Object.keys(memberRegions), {}),
        unreached: [],
        regions: {},
      },
      {
        ...common,
        members: known.filter(({ name }) => !forget.includes(name)),
        forget,
        regions: { lost: ["B"], acceptDataLoss },
        lostAddresses: Object.fromEntries(forget.map((name) => [name, name])),
      },
    );
    return { text: lines.join("; "), actions: steps.map((step) => step.do) };
  }
  const galera = { vendor: "mariadb", spansRegions: true };

  it("removes a minority of Galera members, and approves no forced start", () => {
    const { text, actions } = planOf("galera", galera, "db-1:A db-2:B db-3:C");
    match(text, /^configure db-1 db-3; verify db-1 db-3; configure-fence db-1 db-3$/);
    equal(actions.includes("recover"), false);
  });

  it("asks for a decision without the majority, and then lists the forced start", () => {
    const layout = "db-1:A db-2:A db-3:B db-4:B db-5:B";
    const undecided = planOf("galera", galera, layout);
    match(undecided.text, /^warning: the run may be refused: .* `acceptDataLoss: true`/);
    equal(undecided.actions.includes("recover"), false);
    match(
      planOf("galera", galera, layout, ["B"]).text,
      /^stop db-1 db-2; recover.*gives up the writes that only db-5, db-4, db-3 may have.*; clean/,
    );
  });

  for (const [datastore, options, layout, steps] of [
    [
      "redis",
      { vendor: "redis" },
      "db-1-1:A db-1-2:B db-2-1:B db-2-2:C db-3-1:C db-3-2:A",
      /^verify db-1-1 db-2-2 db-3-1 db-3-2;/,
    ],
    [
      "mongodb-replica-set",
      { vendor: "mongodb" },
      "db-rs-1:A db-rs-2:B db-rs-3:C",
      /^remove db-rs-1 \(db-rs-2 is permanently lost\)/,
    ],
    [
      "cassandra",
      { racks: ["A", "B", "C"], dataCenter: "dc1" },
      "db-1:A db-2:B db-3:C db-4:A db-5:B db-6:C",
      /repair .* remove db-1 \(db-2 is permanently gone\)/,
    ],
  ] as const)
    it(`removes the members of ${datastore} without their cooperation`, () =>
      match(planOf(datastore, options, layout).text, steps));
});
