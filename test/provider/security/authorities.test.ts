import { deepEqual, equal, match, ok, throws } from "node:assert/strict";
import { createHash } from "node:crypto";
import fc from "fast-check";
import {
  planConfigureSteps,
  omitDefaultCaNames,
  defaultCaNames,
  restoreOmittedCaNames,
  checkCaListChange,
  type CertificateStatus,
} from "../../../provider/security/authorities";
import {
  authoritiesForRotationStage,
  trustBundleOf,
  splitCertificates,
  certificateStatusOf,
  listAuthorities,
} from "../../../provider/security/bundle";
import { newAuthority } from "../../../provider/security/certificates";
import { plan as galera } from "../../../provider/datastores/galera/plan";
import { planClusterChanges as redis } from "../../../provider/datastores/redis/plan";
import type { CertificateAuthority } from "../../../provider/document/inputs";
import { describeSteps as lines, type Step } from "../../../provider/planning/step";
import { named as galeraNames, sight } from "../datastores/galera/model";
import { blank, named as redisNames, running as redisRunning } from "../datastores/redis/model";

const sum = (text: string) => createHash("sha256").update(text).digest("hex");
/** Real CAs by ID, because the code reads their names from the certificates. `2/7` is another CA named 2. */
const made = new Map<string, CertificateAuthority>();
const pem = (id: string) => made.get(id)!.certificate;
const ofIds = (ids: string[]): CertificateAuthority => {
  const [first, ...trusted] = ids.map((id) => ({ certificate: pem(id), key: `key of ${id}` }));
  return { ...first!, ...(trusted.length > 0 && { trusted }) };
};
const idOf = new Map<string, string>();
const idsIn = (text: string) => splitCertificates(text).map((each) => idOf.get(each)!);

/** The CAs that a server trusts, and the CA that signed its certificate. */
interface Shows {
  trusts: string[];
  by: string;
}
/** A member's certificate files and, while its server runs, the certificates that it has loaded. */
interface Member {
  bundle: string;
  leaf: string;
  record: string;
  runs?: Shows;
}

/** A datastore's planner, applied to members with the given certificates. */
interface Planner {
  names: string[];
  plan(wanted: string[], members: Record<string, Member>, told: (member: Member) => CertificateStatus): Step[];
}

const upOrDown = (up: object, down: object, { runs }: Member) => structuredClone(runs ? up : down);
const planners: Record<string, Planner> = {
  galera: {
    names: galeraNames(3),
    plan: (authorities, members, told) => {
      const size = Object.values(members).filter(({ runs }) => runs).length;
      return galera(
        { members: Object.keys(members), authorities },
        Object.fromEntries(
          Object.entries(members).map(([name, member]) => [
            name,
            {
              ...upOrDown(
                sight(`synced/${size}`, 3),
                member.bundle === "" ? sight("blank", 3) : sight("whole:9", 3),
                member,
              ),
              ...told(member),
            } as never,
          ]),
        ),
      );
    },
  },
  redis: {
    names: redisNames(3, 0),
    plan: (authorities, members, told) => {
      const well = redisRunning(3, 0);
      return redis(
        { members: Object.keys(members), authorities },
        Object.fromEntries(
          Object.entries(members).map(([name, member]) => [
            name,
            {
              ...upOrDown(
                well[name]!,
                member.bundle === ""
                  ? blank
                  : { ...blank, data: true, installed: true, mounted: true, hasHadData: true, id: `id-of-${name}` },
                member,
              ),
              ...told(member),
            } as never,
          ]),
        ),
      );
    },
  },
};

/** Returns the actions of a step on a member, in order. A run can be interrupted between any two. */
function acts(step: Step, wanted: CertificateAuthority, member: Member): (() => void)[] {
  const start = () => {
    member.runs = { trusts: idsIn(member.bundle), by: member.leaf };
  };
  if (["join", "start", "recover", "bootstrap", "restart"].includes(step.do)) return [start];
  if (step.do !== "configure") return [];
  const then = authoritiesForRotationStage(step.argument, wanted, member.bundle);
  const [signer] = idsIn(trustBundleOf(then));
  return [
    () => {
      if (member.bundle !== trustBundleOf(then)) member.record = "";
    },
    () => {
      member.bundle = trustBundleOf(then);
    },
    () => {
      if (member.leaf !== signer) member.leaf = then.key === "" ? idsIn(trustBundleOf(wanted))[0]! : signer!;
    },
    () => {
      if (member.runs) start();
    },
    () => {
      member.record = sum(member.bundle);
    },
  ];
}

/** Asserts that all members accept each other's certificates, both as loaded and after a restart. */
function allTrustAll(members: Record<string, Member>, when: string): void {
  const shown = Object.entries(members)
    .filter(([, { leaf }]) => leaf !== "")
    .map(([name, member]) => ({
      name,
      ways: [...(member.runs ? [member.runs] : []), { trusts: idsIn(member.bundle), by: member.leaf }],
    }));
  for (const one of shown)
    for (const other of shown)
      if (one !== other)
        for (const way of one.ways)
          for (const { by } of other.ways)
            ok(
              way.trusts.includes(by),
              `${when}: ${one.name} trusts ${way.trusts.join()}, and ${other.name} shows one by ${by}`,
            );
}

const lists = fc.shuffledSubarray(["1", "2", "3"], { minLength: 1 });
const runningMembers = fc.array(
  fc.record({
    wanted: lists,
    again: fc.boolean(),
    cut: fc.option(fc.nat(16), { freq: 3 }),
    order: fc.infiniteStream(fc.nat(1000)),
    power: fc.array(fc.constantFrom("stays", "stays", "lost", "again"), { minLength: 3, maxLength: 3 }),
  }),
  { minLength: 1, maxLength: 8 },
);

/** The number of CAs per name. It covers the runs of one case, and the CAs are reused across cases. */
const generations = 8;

describe("certificate authorities", () => {
  before(async () => {
    for (const name of ["1", "2", "3"])
      for (const id of [name, ...Array.from({ length: generations }, (_, index) => `${name}/${index}`)]) {
        made.set(id, await newAuthority("orders", name));
        idOf.set(pem(id).trim(), id);
      }
  });

  for (const [datastore, { names, plan }] of Object.entries(planners))
    it(`keep all ${datastore} members trusting each other while a rotation is interrupted, resumed or reverted`, () => {
      let reached = 0;
      let cuts = 0;
      fc.assert(
        fc.property(runningMembers, (runs) => {
          let generation = 0;
          let success = [{ name: "1", id: "1" }];
          let last: string[] | undefined;
          const at = { bundle: trustBundleOf(ofIds(["1"])), leaf: "1", record: sum(trustBundleOf(ofIds(["1"]))) };
          const members: Record<string, Member> = Object.fromEntries(
            names.map((name) => [name, { ...at, runs: { trusts: ["1"], by: "1" } }]),
          );
          for (const { wanted: some, again, cut, order, power } of runs) {
            const asked = again && last ? last : some;
            if (
              checkCaListChange(
                success.map(({ name }) => name),
                asked,
              ) !== undefined
            )
              continue;
            last = asked;
            // Each run creates a new CA unless a successful run has stored one of that name.
            const now = asked.map(
              (name) =>
                success.find((each) => each.name === name) ?? { name, id: `${name}/${generation++ % generations}` },
            );
            const wanted = ofIds(now.map(({ id }) => id));
            const told = (member: Member): CertificateStatus & { configured: boolean } => ({
              ...certificateStatusOf(asked, wanted, member),
              configured: member.record === sum(trustBundleOf(wanted)),
            });
            let left = cut ?? Infinity;
            const numbers = order[Symbol.iterator]();
            for (let round = 0; round < 3 && left > 0; round++) {
              const steps = plan(asked, members, told);
              for (const step of steps) {
                const todo = step.on
                  .map((name) => acts(step, wanted, members[name]!))
                  .filter((those) => those.length > 0);
                while (todo.length > 0 && left > 0) {
                  const index = numbers.next().value! % todo.length;
                  todo[index]!.shift()!();
                  if (todo[index]!.length === 0) todo.splice(index, 1);
                  left--;
                  allTrustAll(members, lines([step])[0]!);
                }
              }
            }
            if (left > 0) {
              deepEqual(plan(asked, members, told), []);
              for (const member of Object.values(members))
                deepEqual(
                  [idsIn(member.bundle), member.leaf, member.runs],
                  [now.map(({ id }) => id), now[0]!.id, { trusts: now.map(({ id }) => id), by: now[0]!.id }],
                );
              success = now;
              reached++;
            } else cuts++;
            for (const [index, what] of power.entries()) {
              const member = members[names[index]!]!;
              if (what !== "stays")
                member.runs = what === "lost" ? undefined : { trusts: idsIn(member.bundle), by: member.leaf };
            }
            allTrustAll(members, "after a power cut");
          }
        }),
        { numRuns: 500 },
      );
      ok(reached > 300 && cuts > 150, `${reached} reached, ${cuts} cut`);
    });

  const all = (authorities: string[], more: object = {}) =>
    ["db-1", "db-2"].map((name): [string, never] => [
      name,
      { is: "up", configured: true, hasHadData: true, authorities, ...more } as never,
    ]);
  const told = (wanted: string[], statuses: [string, never][]) =>
    lines(
      planConfigureSteps(
        wanted,
        statuses,
        (holds) => statuses.filter(([, status]) => holds(status)).map(([name]) => name),
        {
          settings: undefined,
          evidence: "db-1 is up; db-2 is up",
        },
      ),
    );

  it("are rotated in three steps, each with a note", () => {
    deepEqual(told(["1", "2"], all(["1"])), ["configure db-1 db-2 (trusts authorities 1, 2)"]);
    deepEqual(told(["2", "1"], all(["1", "2"])), ["configure db-1 db-2 (certificates signed by authority 2)"]);
    deepEqual(told(["2"], all(["2", "1"])), ["configure db-1 db-2 (drops authority 1)"]);
    deepEqual(told(["2"], all(["2"])), []);
  });

  it("get the earlier steps first on members that are behind", () => {
    deepEqual(told(["2", "1"], [all(["1", "2"])[0]!, all(["1"])[1]!]), [
      "configure db-2 (trusts authorities 2, 1)",
      "configure db-1 db-2 (certificates signed by authority 2)",
    ]);
    deepEqual(told(["2"], [all(["2", "1"])[0]!, all(["1", "2"])[1]!]), [
      "configure db-2 (certificates signed by authority 2)",
      "configure db-1 db-2 (drops authority 1)",
    ]);
    deepEqual(told(["2"], all(["1"])), [
      "configure db-1 db-2 (trusts authority 2)",
      "configure db-1 db-2 (certificates signed by authority 2)",
      "configure db-1 db-2 (drops authority 1)",
    ]);
  });

  it("are reloaded first if an interrupted run wrote them but the server did not load them", () => {
    deepEqual(told(["2", "1"], [all(["1", "2"])[0]!, all(["2", "1"], { unloaded: true })[1]!]), [
      "configure db-2 (trusts authorities 2, 1)",
      "configure db-1 db-2 (certificates signed by authority 2)",
    ]);
    deepEqual(told(["2"], [all(["2", "1"])[0]!, all(["2"], { unloaded: true })[1]!]), [
      "configure db-2 (certificates signed by authority 2)",
      "configure db-1 db-2 (drops authority 1)",
    ]);
  });

  it("are replaced in one step in a cluster that was never verified", () =>
    deepEqual(told(["2", "1"], all(["1 of another run"], { hasHadData: false })), ["configure db-1 db-2"]));

  it("cannot change while a server is starting or unresponsive", () => {
    for (const is of ["silent", "starting"])
      throws(
        () => told(["1", "2"], [all(["1"])[0]!, all(["1"], { is })[1]!]),
        /^Refused: refused: cannot change certificates while a member is starting or unresponsive\. Seen: db-1 is up; db-2 is up\. Way forward: .{20,}/,
      );
    deepEqual(told(["1"], [all(["1"])[0]!, all(["1"], { is: "silent" })[1]!]), []);
  });

  it("are identified by name in a guest's bundle, along with whether the server has loaded it", () => {
    const authority = ofIds(["1", "2"]);
    deepEqual(
      certificateStatusOf(["1", "2"], authority, {
        bundle: trustBundleOf(authority),
        record: sum(trustBundleOf(authority)),
      }),
      {
        authorities: ["1", "2"],
      },
    );
    deepEqual(
      certificateStatusOf(["1", "2"], authority, {
        bundle: trustBundleOf(ofIds(["2", "3", "1/1", "2/1"])),
        record: "",
        dropped: "",
      }),
      { authorities: ["2", "3", "1 of another run", "2 of another run"], unloaded: true },
    );
    deepEqual(certificateStatusOf(defaultCaNames, authority, { bundle: "" }), {});
  });

  it("count as still trusted after removal until the server restarts, unless they are desired again", () => {
    const at = (wanted: string[], ...dropped: string[]) =>
      certificateStatusOf(wanted, ofIds(wanted), {
        bundle: pem("2"),
        record: sum(pem("2")),
        dropped: dropped.map((id) => sum(pem(id).trim())).join(" "),
      });
    deepEqual(
      [at(["2"], "1").remembers, at(["2", "1"], "1").remembers, at(["2"]).remembers],
      [true, undefined, undefined],
    );
  });

  it("form a bundle in order, and a single one is left unchanged", () => {
    equal(trustBundleOf({ certificate: "as it is" }), "as it is");
    deepEqual(idsIn(trustBundleOf(ofIds(["1", "2", "3"]))), ["1", "2", "3"]);
    deepEqual(
      listAuthorities(ofIds(["1", "2"])).map(({ key }) => key),
      ["key of 1", "key of 2"],
    );
  });

  it("are stored only if they differ from the default, and are restored for a preview", () => {
    const [old, other] = [
      { configured: true, authorities: ["1"] },
      { configured: true, authorities: ["2", "1"] },
    ];
    deepEqual(
      [omitDefaultCaNames(old), omitDefaultCaNames(other), omitDefaultCaNames({ ...old, unloaded: true })],
      [{ configured: true }, other, { ...old, unloaded: true }],
    );
    deepEqual(
      [
        restoreOmittedCaNames({ configured: true }, { configured: true }, ["2"]),
        restoreOmittedCaNames({ configured: true }, undefined, ["2"]),
        restoreOmittedCaNames({ configured: false }, undefined, ["2"]),
        restoreOmittedCaNames(other, other, ["2"]),
      ],
      [old, { configured: true, authorities: ["2"] }, { configured: false }, other],
    );
  });

  it("refuse a change that skips a step, and name that step", () => {
    equal(checkCaListChange(["1"], ["1", "2"]), undefined);
    equal(checkCaListChange(["1", "2"], ["2", "1"]), undefined);
    equal(checkCaListChange(["2", "1"], ["2"]), undefined);
    equal(checkCaListChange(["2", "1"], ["1", "2"]), undefined);
    match(
      checkCaListChange(["1"], ["2"])!,
      /^cannot list "2" first, because members and clients do not trust it yet.*\["1","2"\]/,
    );
    match(
      checkCaListChange(["1", "2"], ["2"])!,
      /^cannot remove "1" yet, because it signed the current certificates.*\["2","1"\]/,
    );
  });
});
