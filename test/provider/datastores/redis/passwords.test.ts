import { deepEqual, ok } from "node:assert/strict";
import fc from "fast-check";
import {
  defaultUserAclLine,
  acceptedAclLines,
  sha256,
  removeDefaultUserAclLine,
} from "../../../../provider/datastores/redis/settings/configuration";
import { observeMemberStatus } from "../../../../provider/datastores/redis/observe";
import { planClusterChanges } from "../../../../provider/datastores/redis/plan";
import type { Status } from "../../../../provider/datastores/redis/status";
import { handlersByAction } from "../../../../provider/datastores/redis/actions/handlers";
import { describeSteps as lines } from "../../../../provider/planning/step";
import { fast } from "../../../support/clock";
import { named } from "./model";
import { guests } from "./servers";

type Passwords = [string, ...string[]];
const six = named(3, 1);

/** Observes, plans and runs the steps with these passwords. Returns early if the run is interrupted. */
async function run({ redis, memberOf }: ReturnType<typeof guests>, passwords: Passwords): Promise<string[]> {
  const cluster = { ...redis, passwords };
  const observed = Object.fromEntries(
    await Promise.all(
      six.map(async (name): Promise<[string, Status]> => [name, await observeMemberStatus(cluster, memberOf(name))]),
    ),
  );
  const planned = planClusterChanges({ members: six }, observed);
  try {
    for (const step of planned)
      await Promise.all(step.on.map((name) => handlersByAction[step.do](cluster, memberOf(name), step)));
  } catch (error) {
    if ((error as Error).message !== "the run is cut") throw error;
  }
  return lines(planned);
}

const holds = (all: ReturnType<typeof guests>, passwords: Passwords): void => {
  for (const { name, users, file } of Object.values(all.servers)) {
    deepEqual([...users.default!].sort(), passwords.map(sha256).sort(), name);
    ok(file.includes(defaultUserAclLine(passwords)), name);
  }
};

describe("a rotation of Redis' passwords", () => {
  it("is one step on all members, changes only users, and reveals no password", () =>
    fast(async () => {
      const all = guests(six);
      const before = all.servers["db-1-1"]!.file;
      deepEqual(await run(all, ["new-password", "not-a-secret"]), [
        `secure ${six.join(" ")}`,
        `verify ${six.join(" ")}`,
      ]);
      holds(all, ["new-password", "not-a-secret"]);
      deepEqual(removeDefaultUserAclLine(all.servers["db-1-1"]!.file), removeDefaultUserAclLine(before));
      deepEqual(
        all.ran.filter((line) => !/ACL SETUSER|writes its options|systemctl enable|marked/.test(line)),
        [],
      );
      ok(!/new-password|not-a-secret/.test(all.ran.join("\n")));
      deepEqual(await run(all, ["new-password", "not-a-secret"]), []);
    }));

  it("leaves all members with the same client permissions, including those set up by an earlier release", () =>
    fast(async () => {
      const all = guests(six);
      const former = acceptedAclLines(["not-a-secret"])[1]!;
      for (const name of ["db-1-1", "db-3-2"])
        all.servers[name]!.file = all.servers[name]!.file.replace(/^user default .*\n/m, former);
      // The old permissions alone cause no change.
      deepEqual(await run(all, ["not-a-secret"]), []);
      all.servers["db-2-1"]!.file = all.servers["db-2-1"]!.file.replace(/#\w+/, `#${sha256("ended")}`);
      deepEqual(await run(all, ["not-a-secret"]), ["secure db-2-1", `verify ${six.join(" ")}`]);
      holds(all, ["not-a-secret"]);
    }));

  it("waits for a member that is loading its data, which would otherwise keep the previous password despite an updated file", () =>
    fast(async () => {
      const all = guests(six);
      all.servers["db-2-2"]!.reads = Date.now() + 100_000;
      deepEqual(await run(all, ["new-password", "not-a-secret"]), [
        `secure ${six.join(" ")}`,
        "start db-2-2",
        `verify ${six.join(" ")}`,
      ]);
      holds(all, ["new-password", "not-a-secret"]);
      deepEqual(await run(all, ["new-password", "not-a-secret"]), []);
    }));

  it("is planned when either the file or the running server has the wrong password", () =>
    fast(async () => {
      for (const spoil of [
        (server: ReturnType<typeof guests>["servers"][string]) => server.users.default!.push(sha256("ended")),
        (server: { file: string }) => {
          server.file = server.file.replace(/#\w+/, `#${sha256("ended")}`);
        },
      ]) {
        const all = guests(six);
        spoil(all.servers["db-2-1"]!);
        deepEqual(await run(all, ["not-a-secret"]), ["secure db-2-1", `verify ${six.join(" ")}`]);
        holds(all, ["not-a-secret"]);
      }
    }));

  it("ends with exactly the desired passwords, however it is interrupted, replanned or reverted", () =>
    fc.assert(
      fc.asyncProperty(
        fc.shuffledSubarray(["not-a-secret", "new-password", "another-password"], { minLength: 1 }),
        fc.shuffledSubarray(["not-a-secret", "new-password", "another-password"], { minLength: 1 }),
        fc.nat(26),
        fc.option(fc.nat(26)),
        (first, then, cut, again) =>
          fast(async () => {
            const all = guests(six);
            all.cut.after = cut;
            await run(all, first as Passwords);
            all.cut.after = again === null ? Infinity : all.ran.length + again;
            await run(all, then as Passwords);
            all.cut.after = Infinity;
            await run(all, then as Passwords);
            holds(all, then as Passwords);
            deepEqual(await run(all, then as Passwords), []);
            deepEqual(
              all.ran.filter((line) => /CLUSTER|systemctl (?!enable)/.test(line)),
              [],
            );
          }),
      ),
      { numRuns: 20 },
    ));
});
