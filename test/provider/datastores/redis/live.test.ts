import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { basename, join } from "node:path";
import execa from "execa";
import {
  renderConfigHeader,
  canApplySettingsLive,
  settingNeedsRestart,
  configFile,
  runningSettingsFile,
} from "../../../../provider/datastores/redis/settings/configuration";
import { applyLiveSettings } from "../../../../provider/datastores/redis/settings/live";
import { validateConfiguration } from "../../../../provider/datastores/redis/actions/prepare";
import { optionsSchema as schema, type Options } from "../../../../provider/datastores/redis/options";
import type { Guest } from "../../../../provider/guest/guest";
import { validationFailuresOf } from "../../../../provider/document/inputs";
import { golden } from "../../../support/goldens";
import { wordsIn } from "../words";
import { canHaveLab, Lab, programOf, type Build } from "./lab";

const member = "db-1-1";
const known = join(__dirname, "../../../../provider/datastores/redis/known");

const wanted = (configuration: Options["configuration"]): Options => ({
  vendor: "redis",
  persistence: "every-second",
  configuration,
});

/** Applies these settings to a real server. `files` stands in for the files on its host. */
async function tellAll(
  lab: Lab,
  configuration: Options["configuration"],
  files: Record<string, string> = {},
): Promise<void> {
  const server = lab.guest(member);
  const guest: Guest = {
    ...server,
    probe: async (command, stdin) =>
      command.startsWith("cat ") ? (files[command.split(" ")[1]!] ?? "") : server.probe(command, stdin),
    write: async (path, text) => (files[path] = text) !== "",
  };
  const spec = {
    owner: { project: "shop", stack: "test", cluster: "db" },
    members: lab.members,
    options: wanted(configuration),
  };
  await applyLiveSettings({ authority: lab.authority, spec }, guest, []);
}

/** Returns all settings that the server reports. */
async function settingsOf(lab: Lab): Promise<Map<string, string>> {
  const answer = (await lab.ask(member, "CONFIG", "GET", "*")) as string[];
  return new Map(answer.flatMap((name, index) => (index % 2 === 0 ? [[name, answer[index + 1]!]] : [])));
}

/** Obsolete settings, which newer servers ignore in a file and do not report. */
const past = {
  "list-max-ziplist-entries": 512,
  "list-max-ziplist-value": 64,
  "lua-replicate-commands": true,
  "io-threads-do-reads": false,
  "dynamic-hz": true,
};

const isRefused = (name: string): boolean =>
  validationFailuresOf(schema, { vendor: "redis", persistence: "snapshots", configuration: { [name]: "x" } }).length >
  0;

for (const build of ["redis 7.0", "redis 8.0", "valkey 8.1"] as const satisfies Build[])
  describe(`the settings of ${build}`, function () {
    this.timeout(120_000);
    let lab: Lab;
    before(async function () {
      if (!canHaveLab()) this.skip();
      lab = await Lab.servers({ members: [member], build, configuration: past });
    });
    after(() => lab?.end());

    it("are all known by name to the preview", async () => {
      const answer = (await lab.ask(member, "CONFIG", "GET", ...wordsIn(await programOf(build)))) as string[];
      const names = [
        ...(await settingsOf(lab)).keys(),
        ...answer.filter((_, index) => index % 2 === 0),
        ...Object.keys(past),
      ];
      golden(
        join(known, `${build.replace(/^./, (letter) => letter.toUpperCase()).replace(" ", "-")}.txt`),
        `${[...new Set(names)].sort().join("\n")}\n`,
      );
    });

    it("are refused under every alias if the package controls them", async () => {
      for (const name of ["masterauth", "masteruser", "cluster-replica-no-failover", "maxmemory"]) {
        const before = await settingsOf(lab);
        const value = before.get(name)!;
        await lab.ask(member, "CONFIG", "SET", name, value === "no" ? "yes" : "1234567");
        const names = [...(await settingsOf(lab))]
          .filter(([other, now]) => now !== before.get(other))
          .map(([other]) => other);
        await lab.ask(member, "CONFIG", "SET", name, value);
        ok(names.includes(name), name);
        deepEqual(
          names.filter((other) => !isRefused(other)),
          [],
          name,
        );
      }
    });

    it("can be set live unless they are listed as needing a restart", async () => {
      const failed: string[] = [];
      for (const [name, value] of await settingsOf(lab)) {
        const answer = await lab.ask(member, "CONFIG", "SET", name, value).catch((error: Error) => error.message);
        if (!isRefused(name) && (answer === "OK") === settingNeedsRestart(name))
          failed.push(`${name}: ${String(answer)}`);
      }
      deepEqual(failed, []);
    });

    it("are applied live alongside file-only settings, and with several spaces between values", async () => {
      await tellAll(lab, {
        ...past,
        "client-output-buffer-limit": "normal  0 0 0   pubsub 64MB 16mb 60",
        "maxmemory-samples": 7,
        activerehashing: false,
      });
      const now = await settingsOf(lab);
      deepEqual(
        ["maxmemory-samples", "activerehashing"].map((name) => now.get(name)),
        ["7", "no"],
      );
      match(now.get("client-output-buffer-limit")!, /pubsub 67108864 16777216 60/);
    });

    it("cause one restart if the server accepts them only at startup", async () => {
      // This setting is not listed as needing a restart, like a setting from a newer version.
      const configuration = { "cluster-port": 0 };
      const files = { [runningSettingsFile]: renderConfigHeader(wanted(configuration)), [configFile]: "bind *\n" };
      await tellAll(lab, configuration, files);
      equal(canApplySettingsLive(wanted(configuration), files[runningSettingsFile]!), false);
      Object.assign(files, {
        [runningSettingsFile]: renderConfigHeader(wanted(configuration)),
        [configFile]: 'bind *\ncluster-port "0"\n',
      });
      await tellAll(lab, configuration, files);
      equal(canApplySettingsLive(wanted(configuration), files[runningSettingsFile]!), true);
    });

    it("are refused before they are applied if the server would not start with them", async () => {
      const program = await programOf(build);
      const probe: Guest["probe"] = async (command, input) => {
        const here = command.replace(/^runuser .* \/usr\/bin\//, `${join(program, "../../../run")} `);
        return (await execa("bash", ["-c", here], { input, timeout: 10_000 })).stdout;
      };
      const judged = (text: string) =>
        validateConfiguration({ ...lab.guest(member), probe }, basename(program), "", text);
      await judged("maxclients 500\n");
      await rejects(
        judged("maxclients 500\nno-such-setting 1\n"),
        /^Error: cannot apply this configuration, because the server on db-1-1 would not start with it: >>> 'no-such-setting 1': .*\. Fix it in `configuration`$/,
      );
    });

    it("fail with the server's own error message", () =>
      rejects(tellAll(lab, { "maxmemory-samples": "many" }), /maxmemory-samples/));
  });
