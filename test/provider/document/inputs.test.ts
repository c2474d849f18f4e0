import { deepEqual, doesNotThrow, ok, throws } from "node:assert/strict";
import { datastoreByName } from "../../../provider/datastores";
import {
  validationFailuresOf,
  inputsSchema,
  optionsWithDefaults,
  outputsSchema,
  parseOrThrow,
} from "../../../provider/document/inputs";
import { known, news } from "../../support/document";

const without = (key: string) => Object.fromEntries(Object.entries(known).filter(([each]) => each !== key));
const named = (value: unknown) => validationFailuresOf(inputsSchema, value).map(({ property }) => property);

describe("inputs", () => {
  it("accepts a complete document, including the engine's own keys", () => {
    deepEqual(named(known), []);
    deepEqual(named({ ...known, __provider: "text" }), []);
  });

  it("accepts `forget` and `replace` as optional lists of names", () => {
    deepEqual(named({ ...known, forget: ["orders-4"], replace: [] }), []);
    deepEqual(named({ ...known, forget: "orders-4" }), ["forget"]);
    deepEqual(named({ ...known, replace: [{ name: "orders-2" }] }), ["replace.0"]);
  });

  it("requires `from` and `evidence` in a recovery", () => {
    deepEqual(named({ ...known, recovery: { from: "orders-2", evidence: "3f9c00112233" } }), []);
    deepEqual(named({ ...known, recovery: { from: "orders-2" } }), ["recovery.evidence"]);
  });

  for (const key of Object.keys(known))
    it(`reports ${key} if it is missing`, () => ok(named(without(key)).some((each) => each.startsWith(key))));

  it("reports an invalid value by its path", () => {
    deepEqual(named({ ...known, members: [] }), ["members"]);
    deepEqual(named({ ...known, members: [{ ...known.members[0], address: 5 }] }), ["members.0.address"]);
    deepEqual(named({ ...known, access: { ...known.access, bastion: { host: "bastion" } } }), ["access.bastion.user"]);
    deepEqual(named({ ...known, access: { ...known.access, privateKey: "ssh-ed25519 AAAA" } }), ["access.privateKey"]);
    deepEqual(named({ ...known, rootPassword: "short" }), ["rootPassword"]);
    deepEqual(named({ ...known, authority: { ...known.authority, key: undefined } }), ["authority.key"]);
  });

  it("keeps options that a newer rule would refuse, and adds the defaults", () => {
    const options = datastoreByName("redis").options.schema;
    deepEqual(optionsWithDefaults(options, { vendor: "redis" }), {
      vendor: "redis",
      persistence: "every-second",
      configuration: {},
    });
    deepEqual(optionsWithDefaults(options, { vendor: "redis", maxMemory: "much", gone: 1 }), {
      vendor: "redis",
      persistence: "every-second",
      maxMemory: "much",
      configuration: {},
      gone: 1,
    });
    deepEqual(optionsWithDefaults(options, { vendor: "redis", configuration: { port: 1 } }), {
      vendor: "redis",
      persistence: "every-second",
      configuration: { port: 1 },
    });
  });

  it("refuses an unknown nested key", () => {
    deepEqual(
      validationFailuresOf(inputsSchema, { ...known, access: { ...known.access, password: "x" } }).map(({ reason }) =>
        /password/.test(reason),
      ),
      [true],
    );
    deepEqual(
      validationFailuresOf(inputsSchema, { ...known, members: [{ ...known.members[0], role: "x" }] }).map(
        ({ reason }) => /role/.test(reason),
      ),
      [true],
    );
  });

  it("names the document and the property in an error, and shows no secret", () => {
    throws(
      () => parseOrThrow(inputsSchema, { ...known, rootPassword: "s3cr3t" }, "cluster"),
      (error: Error) =>
        error.message.startsWith("cluster: ") &&
        error.message.includes("rootPassword") &&
        !error.message.includes("s3cr3t"),
    );
  });

  it("requires outputs to contain the inputs and the results of runs", () => {
    const left = { stateVersion: 1, status: "failed", known: known.members, seen: {}, unreached: [], pins: {} };
    doesNotThrow(() => parseOrThrow(outputsSchema, { ...known, ...left }, "state"));
    throws(() => parseOrThrow(outputsSchema, { ...known, ...left, known: ["orders-1"] }, "state"), /known\[0\]/);
    throws(() => parseOrThrow(outputsSchema, known, "state"), /stateVersion/);
  });

  it("refuses an unknown datastore", () => {
    throws(
      () => datastoreByName("oracle"),
      /unknown datastore "oracle": must be one of cassandra, galera, mongodb, mongodb-replica-set, redis, vertica/,
    );
    throws(() => datastoreByName("constructor"), /unknown datastore/);
    doesNotThrow(() => datastoreByName(news.datastore));
  });
});
