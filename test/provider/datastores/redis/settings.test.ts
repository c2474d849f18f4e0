import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { newAuthority } from "../../../../provider/security/certificates";
import { configFile, renderConfigFile } from "../../../../provider/datastores/redis/settings/configuration";
import { handlersByAction } from "../../../../provider/datastores/redis/actions/handlers";
import type { Guest } from "../../../../provider/guest/guest";
import { fast } from "../../../support/clock";
import { named } from "./model";
import { guests } from "./servers";

const six = named(3, 1);
const policy = "maxmemory-policy";

/** Returns guests with a pending setting change. The tests inspect `db-2-2`. */
async function wanting(value: string) {
  const all = guests(six, { authority: await newAuthority("db") });
  const { spec, passwords, authority } = all.redis;
  const cluster = { ...all.redis, spec: { ...spec, options: { ...spec.options, configuration: { [policy]: value } } } };
  const self = all.memberOf("db-2-2");
  return {
    ...all,
    cluster,
    self,
    server: all.servers["db-2-2"]!,
    text: renderConfigFile(cluster.spec, self, passwords, authority),
  };
}

/** The error of Redis 7.0 for an invalid value of a setting that needs a restart. */
const refusal = `\n*** FATAL CONFIG FILE ERROR (Redis 7.0.15) ***\nReading the configuration file, at line 23\n>>> 'io-threads "many"'\nargument couldn't be parsed into an integer\n`;

const restarts = (ran: string[]): string[] => ran.filter((line) => /systemctl (stop|start|restart)/.test(line));

describe("a live Redis setting", () => {
  it("is applied to the server and written to its configuration file", () =>
    fast(async () => {
      const { cluster, self, server, text, ran } = await wanting("allkeys-lru");
      await handlersByAction.configure(cluster, self, { do: "configure", on: ["db-2-2"] });
      deepEqual([server.settings[policy], server.file, restarts(ran)], ["allkeys-lru", text, []]);
    }));

  it("is neither applied nor written if the server would not start with it", () =>
    fast(async () => {
      const { cluster, self, server, ran } = await wanting("allkeys-lru");
      const before = server.file;
      const guest = await cluster.guest("db-2-2");
      const judging: Guest = {
        ...guest,
        probe: (command, stdin) =>
          command.startsWith("runuser ") ? Promise.resolve(refusal) : guest.probe(command, stdin),
      };
      await rejects(
        handlersByAction.configure({ ...cluster, guest: () => Promise.resolve(judging) }, self, {
          do: "configure",
          on: ["db-2-2"],
        }),
        {
          message:
            "cannot apply this configuration, because the server on db-2-2 would not start with it: >>> 'io-threads \"many\"': argument couldn't be parsed into an integer. Fix it in `configuration`",
        },
      );
      deepEqual([server.file, ran], [before, []]);
    }));

  it("is applied again if the server restarted before its file was updated", () =>
    fast(async () => {
      const { cluster, self, server, text, ran, crash } = await wanting("allkeys-lru");
      const guest = await cluster.guest("db-2-2");
      const crashing: Guest = {
        ...guest,
        write: async (path, content, file) => {
          if (path === configFile && server.invocations === 0) crash("db-2-2");
          return guest.write(path, content, file);
        },
      };
      await handlersByAction.configure({ ...cluster, guest: async () => crashing }, self, {
        do: "configure",
        on: ["db-2-2"],
      });
      deepEqual([server.settings[policy], server.file, server.invocations], ["allkeys-lru", text, 1]);
      equal(ran.filter((line) => line.includes(`CONFIG SET ${policy}`)).length, 2);
    }));

  it("reaches an unresponsive server through a restart, even if the server responds briefly first", () =>
    fast(async () => {
      for (const answers of [0, 1, 2]) {
        const { cluster, self, server, text, ran } = await wanting("allkeys-lru");
        server.answers = 0;
        await handlersByAction.configure(cluster, self, { do: "configure", on: ["db-2-2"] });
        equal(server.file, text);
        server.answers = answers;
        await handlersByAction.restart(cluster, self, { do: "restart", on: ["db-2-2"], argument: "silent" });
        deepEqual(
          [server.settings[policy], restarts(ran)],
          ["allkeys-lru", ["db-2-2 systemctl stop", "db-2-2 systemctl start"]],
          `${answers} answers`,
        );
      }
    }));

  it("is applied without a restart if an unresponsive server responds again", () =>
    fast(async () => {
      const { cluster, self, server, ran } = await wanting("allkeys-lru");
      await handlersByAction.restart(cluster, self, { do: "restart", on: ["db-2-2"], argument: "silent" });
      ok(server.settings[policy] === "allkeys-lru");
      deepEqual(restarts(ran), []);
    }));
});
