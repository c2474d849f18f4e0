import { deepEqual, rejects } from "node:assert/strict";
import { VerticaCluster, type VerticaClusterArgs } from "../../components";
import { least, program } from "./program";

const { vendor: _, ...all } = least;
const software = { version: "24.4.0-0", packages: { deb: "/opt/vertica.deb" } };
const vertica = (args: object = {}) =>
  program(() => new VerticaCluster("warehouse", { ...all, ...software, ...args } as VerticaClusterArgs));

async function inputsOf(type: string, args: object) {
  const { registered } = await vertica(args);
  return registered.filter((each) => each.type.endsWith(`:${type}`)).map(({ inputs }) => inputs);
}

describe("VerticaCluster", () => {
  it("passes its package to the provider, and opens the client port", async () => {
    const [{ options }] = await inputsOf("Cluster", {});
    deepEqual(options, {
      version: "24.4.0-0",
      deb: "/opt/vertica.deb",
      kSafety: 1,
      configuration: {},
      memberConfiguration: {},
    });
    const rules = await inputsOf("SecGroupRule", { allowedCidrs: ["192.0.2.0/24"] });
    deepEqual(rules.flatMap(({ portRangeMin }) => portRangeMin ?? []).sort(), [22, 5433]);
  });

  it("has no K-safety with two members, if that risk is accepted", async () => {
    const [{ options }] = await inputsOf("Cluster", { members: 2, allowUnsafe: ["under-three-members"] });
    deepEqual(options.kSafety, 0);
  });

  const refusals: [object, RegExp][] = [
    [{ kSafety: 2 }, /kSafety cannot be 2 with fewer than 5 members; the cluster has 3/],
    [{ members: 2, kSafety: 1 }, /kSafety cannot be 1 with fewer than 3 members; the cluster has 2/],
    [{ members: 2 }, /members must be at least 3; it is 2, .*allowUnsafe: \["under-three-members"\]/],
    [{ kSafety: 0 }, /kSafety must be at least 1; it is 0, /],
    [{ members: 4 }, /license must be given for more than 3 members/],
    [{ packages: null }, /packages\.deb must be the path of Vertica's \.deb/],
    [{ upgradeTrigger: "today" }, /upgradeTrigger cannot be used with Vertica/],
    [
      { memberConfiguration: { "warehouse-4": {} } },
      /memberConfiguration must refer to current members; it lists warehouse-4, but the members are/,
    ],
    [{ dbadminPassword: "geheimnisvoll-ä" }, /dbadminPassword must have 8 to 100 printable ASCII characters$/],
  ];
  for (const [args, words] of refusals) it(`refuses ${JSON.stringify(args)}`, () => rejects(vertica(args), words));
});
