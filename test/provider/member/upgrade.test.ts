import { deepEqual, equal, match, rejects } from "node:assert/strict";
import type { RunContext } from "../../../provider/member/runContext";
import type { Member } from "../../../provider/planning/spec";
import { downloadPendingUpgrade, isPackageUpgradeApplied } from "../../../provider/member/upgrade";

const own = { server: { name: "cassandra", title: "Cassandra" }, families: ["cassandra"], unit: "cassandra.service" };
const member = { name: "db-1", address: "198.18.0.1" } as Member;

/** Fakes a member with Cassandra 5.0.8. `fails` is the apt action that fails, and `offered` is apt's candidate. */
function clusterOf({ upgradeTrigger, fails = "", offered = "5.0.9", source }: Record<string, string | undefined>) {
  const ran: string[] = [];
  const files: { fetched?: string; upgraded?: string } = {};
  const written: string[] = [];
  const options = { upgradeTrigger, packages: source && { source, key: "BEGIN PGP PUBLIC KEY BLOCK" } };
  const guest = {
    name: member.name,
    log: () => undefined,
    probe: async (command: string) => {
      if (command.includes("ActiveState")) return "inactive";
      if (command.includes("apt-cache policy")) return `${offered}\n`;
      if (command.includes("Version}")) return "5.0.8\n";
      if (command.includes("Package}")) return "cassandra\ncassandra-tools\n";
      if (command.includes("journalctl")) return "E: Failed to fetch it\n";
      if (command.includes("fetched")) return files.fetched ? "yes\n" : "";
      return files.upgraded ?? "";
    },
    write: async (_: string, text: string) => written.push(text),
    run: async (command: string) => {
      if (command.startsWith("mkdir -p /etc/apt")) return "";
      const act = command.includes("--download-only") ? "fetch" : "install";
      ran.push(act);
      if (act === fails) return "";
      if (act === "fetch") files.fetched = "yes";
      else files.upgraded = /echo ([0-9a-f]{64}) >/.exec(command)![1];
      return "";
    },
  };
  const cluster = { spec: { options }, guest: async () => guest } as unknown as RunContext;
  return { cluster, options, ran, files, written };
}

describe("an upgrade of a member's packages", () => {
  it("does nothing without an upgradeTrigger", async () => {
    for (const upgradeTrigger of [undefined, ""]) {
      const { cluster, ran } = clusterOf({ upgradeTrigger });
      equal(await (await downloadPendingUpgrade(cluster, member, own))(), undefined);
      deepEqual(ran, []);
      equal(isPackageUpgradeApplied({ upgraded: "" }, cluster), true);
    }
  });

  it("is downloaded before the server stops, installed afterwards, and done once per trigger value", async () => {
    const { cluster, options, ran, files } = clusterOf({ upgradeTrigger: "today" });
    equal(isPackageUpgradeApplied({ upgraded: "" }, cluster), false);
    const install = await downloadPendingUpgrade(cluster, member, own);
    deepEqual(ran, ["fetch"]);
    equal(await install(), undefined);
    equal(isPackageUpgradeApplied(files, cluster), true);
    await (
      await downloadPendingUpgrade(cluster, member, own)
    )();
    deepEqual(ran, ["fetch", "install"]);
    options.upgradeTrigger = "tomorrow";
    equal(isPackageUpgradeApplied(files, cluster), false);
  });

  it("uses the configured package source", async () => {
    const { cluster, written } = clusterOf({ upgradeTrigger: "today", source: "deb https://mirror.example 50x main" });
    await downloadPendingUpgrade(cluster, member, own);
    deepEqual(written, [
      "BEGIN PGP PUBLIC KEY BLOCK\n",
      "deb [signed-by=/etc/apt/keyrings/datastores.asc] https://mirror.example 50x main\n",
    ]);
  });

  it("fails before the server is stopped if the packages cannot be downloaded", () =>
    rejects(
      downloadPendingUpgrade(clusterOf({ upgradeTrigger: "today", fails: "fetch" }).cluster, member, own),
      /could not upgrade cassandra, cassandra-tools: E: Failed to fetch it\. Way forward: make sure that db-1 can reach a package source/,
    ));

  it("refuses another major version", () =>
    rejects(
      downloadPendingUpgrade(clusterOf({ upgradeTrigger: "today", offered: "5.1.0" }).cluster, member, own),
      /cannot use a major version.*db-1 is offered Cassandra 5\.1\.0, but 5\.0 is required/,
    ));

  it("returns an installation failure instead of throwing it, so that the server still starts", async () => {
    const { cluster, files } = clusterOf({ upgradeTrigger: "today", fails: "install" });
    const failure = await (await downloadPendingUpgrade(cluster, member, own))();
    match(failure!.message, /could not upgrade cassandra/);
    equal(isPackageUpgradeApplied(files, cluster), false);
  });
});
