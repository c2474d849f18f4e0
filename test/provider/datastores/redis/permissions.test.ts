import { deepEqual, equal, match } from "node:assert/strict";
import { statusWithPendingChange } from "../../../../provider/datastores/redis/change";
import {
  defaultUserAclLine,
  isAclLineHashUpToDate,
  sha256,
} from "../../../../provider/datastores/redis/settings/configuration";
import { optionsSchema as schema, type Options } from "../../../../provider/datastores/redis/options";
import type { Status } from "../../../../provider/datastores/redis/status";
import { validationFailuresOf } from "../../../../provider/document/inputs";

type Commands = Options["clientCommands"];
const optionsWith = (clientCommands: Commands): Options => ({
  vendor: "redis",
  persistence: "every-second",
  configuration: {},
  clientCommands,
});

/** The client permissions on clusters created by the first release. */
const first =
  `user default reset on #${sha256("not-a-secret")} ~* &* +@all -@dangerous -@admin +info +cluster|info +cluster|keyslot +cluster|myid +cluster|nodes +cluster|shards ` +
  "+cluster|slots +cluster|countkeysinslot +cluster|getkeysinslot\n";

describe("the client permissions of a Redis cluster", () => {
  it("stay unchanged on a cluster from an earlier release until clientCommands is set", () => {
    equal(isAclLineHashUpToDate(sha256(first), ["not-a-secret"]), true);
    equal(isAclLineHashUpToDate(sha256(first), ["another-secret"]), false);
    for (const asked of [{}, { allow: ["flushdb"] }] as Commands[]) {
      equal(isAclLineHashUpToDate(sha256(first), ["not-a-secret"], optionsWith(asked)), false);
      equal(
        isAclLineHashUpToDate(
          sha256(defaultUserAclLine(["not-a-secret"], optionsWith(asked))),
          ["not-a-secret"],
          optionsWith(asked),
        ),
        true,
      );
    }
  });

  it("change as previewed, together with passwords and without a restart", () => {
    const status = {
      is: "up",
      installed: true,
      configured: true,
      secured: true,
      current: true,
      version: "7.0",
    } as unknown as Status;
    const change = (was: Commands, wanted: Commands, passwords?: string) =>
      statusWithPendingChange(status, {
        members: false,
        options: { was: optionsWith(was), wanted: optionsWith(wanted) },
        passwords,
      });
    deepEqual(change(undefined, { allow: ["flushdb"], refuse: ["KEYS"] }), {
      ...status,
      secured: false,
      passwords: "client commands: +flushdb -keys",
    });
    deepEqual(change({ refuse: ["keys"] }, undefined, "new password"), {
      ...status,
      secured: false,
      passwords: "new password, client commands: defaults",
    });
    deepEqual(change({ refuse: ["keys"] }, { refuse: ["keys"] }), status);
  });

  it("are refused if they would harm the cluster or do not name a command", () => {
    const wrong = (clientCommands: unknown) =>
      validationFailuresOf(schema, { vendor: "redis", clientCommands })
        .map(({ property, reason }) => `${property} ${reason}`)
        .join("\n");
    for (const harmful of ["config|get", "config", "cluster|reset", "shutdown", "@all", "debug"])
      match(
        wrong({ allow: [harmful] }),
        /^clientCommands\.allow\.0 must be one of flushdb, flushall, restore\. Every other command is either allowed already, or could reconfigure/,
      );
    match(
      wrong({ refuse: ["@all"] }),
      /^clientCommands\.refuse\.0 cannot be @all, because clients could then run no command/,
    );
    match(wrong({ refuse: ["keys +@all"] }), /^clientCommands\.refuse\.0 must be a command such as keys/);
    match(
      wrong({ allow: ["flushdb"], refuse: ["FlushDB"] }),
      /^clientCommands\.refuse cannot contain flushdb, because `allow` contains it too/,
    );
    match(wrong(["+keys"]), /^clientCommands must be an object with `allow` and `refuse`/);
    equal(wrong({ allow: ["restore"], refuse: ["script|flush", "@scripting"] }), "");
  });
});
