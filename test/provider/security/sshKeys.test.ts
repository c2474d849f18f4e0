import { deepEqual, equal, match, ok, rejects, throws } from "node:assert/strict";
import fc from "fast-check";
import { runtime } from "@pulumi/pulumi";
import { toPublicKey } from "../../../provider/guest/ssh";
import {
  withAuthorizedKey,
  isSshKeyChanging,
  withoutPreviousKeys,
  previousPrivateKeys,
  isSamePublicKey,
} from "../../../provider/security/sshKeys";
import { diff, update } from "../../../provider/lifecycle";
import { withFakeNova } from "../../support/access";
import { all, sight } from "../datastores/galera/model";
import { known } from "../../support/document";
import { Fleet } from "../../support/fleet";
import { newKey } from "../guest/sshd";

const [first, second, third] = [
  "ssh-ed25519 AAAAfirst cloud",
  "ssh-ed25519 AAAAsecond (unnamed)",
  "ssh-ed25519 AAAAthird",
] as const;
const ours = (key: string) => `${key.split(" ").slice(0, 2).join(" ")} pulumi-openstack-datastores`;

describe("authorized keys", () => {
  it("get a new key appended once, even if the last line has no newline", () => {
    equal(withAuthorizedKey(`# by cloud-init\n${first}\n`, second), `# by cloud-init\n${first}\n${ours(second)}\n`);
    equal(withAuthorizedKey(first, second), `${first}\n${ours(second)}\n`);
    equal(withAuthorizedKey("", second), `${ours(second)}\n`);
    equal(withAuthorizedKey(`${first}\n${second} another comment\n`, second), `${first}\n${second} another comment\n`);
  });

  it("do not count a key that is restricted to a command or commented out", () => {
    for (const line of [`command="echo no" ${second}`, `# ${second}`])
      equal(withAuthorizedKey(`${line}\n`, second), `${line}\n${ours(second)}\n`);
  });

  it("lose previous keys and keys from earlier runs, but keep keys that others added", () => {
    const text = `${third} a person\nno-pty ${first}\n${ours("ssh-ed25519 AAAAgivenup")}\n# ${first}\n\n${ours(second)}\n`;
    equal(withoutPreviousKeys(text, [first], second), `${third} a person\n# ${first}\n\n${ours(second)}\n`);
    equal(withoutPreviousKeys(`${second}\n`, [first], second), `${second}\n`);
  });

  it("never lose the current key, and lose no key until the current one is authorized", () => {
    equal(withoutPreviousKeys(`${first}\n${second}\n`, [first, second], second), `${second}\n`);
    for (const text of ["", `${first}\n`, `# ${second}\n${first}\n`, `command="no" ${second}\n${first}\n`])
      throws(
        () => withoutPreviousKeys(text, [first], second),
        /cannot remove the previous SSH key, because the new key is missing/,
      );
  });

  it("always accept a key of the next run, however a rotation is interrupted or reverted", () => {
    const keys = [first, second, third];
    fc.assert(
      fc.property(
        fc.array(fc.record({ to: fc.constantFrom(...keys), parts: fc.integer({ min: 0, max: 2 }) }), { maxLength: 8 }),
        (runs) => {
          let file = `${first}\n`;
          let state = { access: { privateKey: first as string }, formerKeys: [] as string[] };
          for (const { to, parts } of runs) {
            const former = previousPrivateKeys(to, state);
            ok(
              [to, ...former].some((key) => file.split("\n").some((line) => isSamePublicKey(line, key))),
              `${to}: ${file}`,
            );
            if (parts > 0) file = withAuthorizedKey(file, to);
            if (parts > 1) file = withoutPreviousKeys(file, former, to);
            // A failed run stores its previous keys. A run that was killed after its last action stores nothing, and is
            // resumed.
            state = { access: { privateKey: to }, formerKeys: parts > 1 ? [] : former };
          }
          const [end = first] = runs.map(({ to }) => to).reverse();
          file = withoutPreviousKeys(withAuthorizedKey(file, end), previousPrivateKeys(end, state), end);
          deepEqual(
            keys.filter((key) => file.includes(key.split(" ")[1]!)),
            [end],
          );
        },
      ),
    );
  });
});

describe("a key", () => {
  it("is compared by its key data only", () => {
    ok(isSamePublicKey(first, "no-pty ssh-ed25519 AAAAfirst"));
    deepEqual(
      [isSamePublicKey(first, second), isSamePublicKey("", ""), isSamePublicKey(`# ${first}`, first)],
      [false, false, false],
    );
  });

  it("counts as changing if it is known to differ, or while a previous key may still be authorized", () => {
    const of = (publicKey?: string) => ({ servers: { publicKey } });
    deepEqual(
      [
        isSshKeyChanging(of(first), of(second)),
        isSshKeyChanging(of(first), of("ssh-ed25519 AAAAfirst")),
        isSshKeyChanging(of(first), of(runtime.unknownValue)),
        isSshKeyChanging(of(), of(first)),
        isSshKeyChanging({ ...of(first), formerKeys: ["one"] }, of(first)),
      ],
      [true, false, false, false, true],
    );
  });
});

describe("a change of the key pair", function () {
  this.timeout(10_000);
  const nova = withFakeNova();

  const names = known.members.map(({ name }) => name);
  const privateKeys = [newKey(), newKey(), newKey()] as const;
  let publics: string[];
  let fleet: Fleet;
  const wants = (number: number, more: object = {}) => ({
    ...known,
    access: { ...known.access, privateKey: privateKeys[number]! },
    servers: { ...known.servers, publicKey: publics[number] },
    plan: {},
    ...more,
  });
  const stored = (document: object) => ({
    ...document,
    stateVersion: 1 as const,
    status: "ready" as const,
    known: known.members,
    seen: all(names, "synced"),
    unreached: [] as string[],
    pins: {},
  });
  const letsIn = (name: string) =>
    publics.flatMap((key, index) =>
      fleet.authorized[name]!.split("\n").some((line) => isSamePublicKey(line, key)) ? [index] : [],
    );
  const failure = async (call: Promise<unknown>) =>
    call.then(
      () => {
        throw new Error("it should have failed");
      },
      (error) => error as { reasons: string[]; properties: Record<string, unknown> },
    );
  const run = (olds: object, news: object) => update("orders", olds as never, news as never);

  beforeEach(async () => {
    publics = await Promise.all(privateKeys.map(toPublicKey));
    fleet = new Fleet(all(names, "synced"));
    for (const name of names) fleet.authorized[name] = `${publics[0]}\n`;
    nova.asked.length = 0;
    nova.keyPairs.shop = publics[0]!;
    for (const { server } of known.members)
      nova.servers[server] = { status: "ACTIVE", task: null, flavor: "m1.small", image: "image-12", keyPair: "shop" };
  });
  afterEach(() => fleet.end());
  const printed = () => fleet.printed.splice(0).map((line) => line.replace("[orders] ", ""));

  it("is previewed, authorizes the new key, updates Nova, revokes the previous key, and leaves no diff", async () => {
    await diff("orders", stored(wants(0)) as never, wants(1) as never);
    deepEqual(printed(), [
      "admit orders-1 orders-2 orders-3 (new key)",
      "dismiss orders-1 orders-2 orders-3 (previous key)",
    ]);
    const { outs } = await run(stored(wants(0)), wants(1));
    deepEqual(
      [names.map(letsIn), isSamePublicKey(nova.keyPairs.shop!, publics[1]!), fleet.done],
      [[[1], [1], [1]], true, []],
    );
    deepEqual([outs!.status, outs!.formerKeys], ["ready", undefined]);
    const said = printed().join("\n");
    for (const key of privateKeys) ok(!said.includes(key.split("\n")[1]!));
    deepEqual([await diff("orders", outs as never, wants(1) as never), printed()], [{}, []]);
  });

  for (const [what, cut] of Object.entries({
    "before anything was written": 0,
    "after one member had the new key": 1,
    "after all members had the new key": 3,
    "while the previous key was being revoked": 4,
  }))
    it(`stores the previous key if it fails ${what}, and can be resumed, redirected to a third key or reverted`, async () => {
      for (const [next, key] of [
        ["again", 1],
        ["a third", 2],
        ["back", 0],
      ] as const) {
        for (const name of names) fleet.authorized[name] = `${publics[0]}\n`;
        nova.keyPairs.shop = publics[0]!;
        let writes = 0;
        fleet.beforeWrite = () => {
          if (++writes > cut) throw new Error("cut");
        };
        const { properties, reasons } = await failure(run(stored(wants(0)), wants(1)));
        match(reasons.join(), /cut/);
        deepEqual([properties.formerKeys, properties.status], [[privateKeys[0]], "failed"]);
        fleet.beforeWrite = () => undefined;
        printed();
        await diff("orders", properties as never, wants(key) as never);
        deepEqual(printed().slice(1), [
          "admit orders-1 orders-2 orders-3 (new key)",
          "dismiss orders-1 orders-2 orders-3 (previous key)",
        ]);
        const { outs } = await run(properties, wants(key));
        deepEqual(
          [names.map(letsIn), isSamePublicKey(nova.keyPairs.shop, publics[key]!), outs!.formerKeys],
          [[[key], [key], [key]], true, undefined],
          next,
        );
      }
    });

  it("is resumed after a killed run that stored nothing, whichever keys each member has", async () => {
    Object.assign(fleet.authorized, { "orders-1": `${publics[1]}\n`, "orders-2": `${publics[0]}\n${publics[1]}\n` });
    delete nova.keyPairs.shop;
    await run(stored(wants(0)), wants(1));
    deepEqual([names.map(letsIn), isSamePublicKey(nova.keyPairs.shop!, publics[1]!)], [[[1], [1], [1]], true]);
  });

  it("keeps the previous key and fails if a member rejects the new one", async () => {
    fleet.deaf.add("orders-2");
    const { reasons } = await failure(run(stored(wants(0)), wants(1)));
    match(
      reasons.join(),
      /^cannot log in to orders-2 with the new SSH key, so the previous key is kept: .*authentication methods failed/,
    );
    ok(isSamePublicKey(nova.keyPairs.shop!, publics[0]!), "nor is it given to Nova");
    ok(names.every((name) => letsIn(name).includes(0)));
  });

  it("is refused before any member changes if the bastion accepts only the previous key", async () => {
    fleet.bastionByFormer = true;
    const access = (number: number) => ({
      access: { ...wants(number).access, bastion: { host: "gate", user: "jump" } },
    });
    const { reasons } = await failure(run(stored(wants(0, access(0))), wants(1, access(1))));
    match(
      reasons.join(),
      /cannot rotate the SSH key until the bastion accepts the new key. Seen: the bastion gate accepts only the previous key for jump. Way forward: authorize the public key of access.privateKey on the bastion/,
    );
    deepEqual(names.map(letsIn), [[0], [0], [0]]);
  });

  it("takes effect before a rebuild in the same run, so the rebuilt server accepts the new key", async () => {
    await run(stored(wants(0)), wants(1, { servers: { ...wants(1).servers, image: "debian-13" } }));
    deepEqual(
      known.members.map(({ server }) => isSamePublicKey(nova.servers[server]!.key!, publics[1]!)),
      [true, true, true],
    );
    deepEqual(fleet.done.filter((act) => act.startsWith("rebuild")).length, 3);
    deepEqual(names.map(letsIn), [[1], [1], [1]]);
  });

  it("also updates a member that is down, and rejoins it", async () => {
    fleet.seen = { ...all(names, "synced/2"), "orders-3": sight("whole:9", 3) };
    await run(stored(wants(0)), wants(1));
    deepEqual([fleet.done[0], names.map(letsIn)], ["join orders-3", [[1], [1], [1]]]);
  });

  it("contacts no guest if only the formatting of the key changed", async () => {
    const { outs } = await run(stored(wants(0)), {
      ...wants(0),
      access: { ...wants(0).access, privateKey: `${privateKeys[0]}\n` },
    });
    deepEqual([fleet.dialled, outs!.formerKeys], [[], undefined]);
  });

  it("fails if the members accept neither the new nor the previous key", async () => {
    for (const name of names) fleet.authorized[name] = `${publics[2]}\n`;
    await rejects(run(stored(wants(0)), wants(1)), /authentication methods failed/);
  });
});
