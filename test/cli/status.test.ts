import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import type { ClusterStatus } from "../../cli/status";
import { formatClusterStatus } from "../../cli/statusText";
import { pickJournaledArguments } from "../../provider/document/journal";
import { golden } from "../support/goldens";
import { member } from "../support/cluster";
import { known, privateKey, rootPassword } from "../support/document";
import { exported, orders, Terminal } from "./terminal";

const gibibyte = 2 ** 30;
const others = {
  ...orders,
  owner: { ...orders.owner, cluster: "stock" },
  members: [member("stock-4"), member("stock-5"), member("stock-6")],
  known: [member("stock-4"), member("stock-5"), member("stock-6")],
  pins: {},
};

describe("status", () => {
  let at: Terminal;
  beforeEach(() => {
    at = new Terminal();
  });
  afterEach(() => at.end());
  const json = async (): Promise<ClusterStatus> =>
    (JSON.parse((await at.run("status --json")).out) as { clusters: [ClusterStatus] }).clusters[0];
  const wrongs = async () => (await json()).wrong.map(({ what }) => what);

  it("reports a killed run and the members that it added, which only the journal knows", async () => {
    const withJournal = (revision: number) => {
      const stack = exported([{ ...orders, revision: 1 }]);
      const current = pickJournaledArguments({ ...known, members: [...known.members, member("orders-4")] });
      const type = "pulumi-nodejs:dynamic/datastores:Journal";
      stack.deployment.resources.push({
        type,
        id: "galera/orders",
        outputs: { revision, current, earlier: [] },
      } as never);
      at.pulumi({ prints: JSON.stringify(stack) });
    };
    withJournal(1);
    equal((await json()).well, true);
    withJournal(2);
    at.see(Object.fromEntries([1, 2, 3, 4].map((number) => [`orders-${number}`, "synced"])), 4);
    const { members, wrong } = await json();
    deepEqual([members.length, members[3]!.leaving], [4, false]);
    match(wrong[0]!.what, /it was interrupted/);
    equal(wrong[0]!.next, "pulumi up");
  });

  describe("prints a line for each member, followed by the problems", () => {
    const shows = (file: string, code: number, prepare: () => void = () => undefined) =>
      it(file.replaceAll("-", " "), async () => {
        prepare();
        const status = await at.run("status");
        golden(join(__dirname, "tables", `${file}.txt`), status.out);
        deepEqual([status.code, status.error, at.fleet.printed, at.fleet.done], [code, "", [], []]);
      });

    shows("well", 0);
    shows("two-members-are-on-one-host", 0, () =>
      at.pulumi({
        prints: JSON.stringify(
          exported([{ ...orders, warnings: ["locality soft-anti-affinity: orders-1, orders-2 are on one host"] }]),
        ),
      }),
    );
    shows("a-member-is-down", 1, () =>
      at.see({ "orders-1": "synced/2", "orders-2": "whole:95", "orders-3": "synced/2" }),
    );
    shows("a-member-cannot-be-reached", 1, () => {
      at.see({ "orders-1": "synced/2", "orders-3": "synced/2" });
      at.fleet.unreachable.add("orders-2");
    });
    shows("a-member-lags", 1, () => {
      at.vitals["orders-3"] = { local_recv_queue: 213 };
    });
    shows("a-disk-is-full", 1, () => {
      at.used["orders-1"] = 96.5 * gibibyte;
    });
    shows("a-backup-runs", 0, () => {
      at.see({ "orders-3": "donor" });
      at.vitals["orders-3"] = { local_recv_queue: 213 };
    });
    shows("a-member-joins", 1, () => at.see({ "orders-3": "joining" }));
    shows("the-network-is-cut", 1, () =>
      at.see({ "orders-1": "synced/2", "orders-2": "synced/2", "orders-3": "split/1" }),
    );
    shows("all-lost-power", 1, () =>
      at.see({ "orders-1": "whole:-1,unasked", "orders-2": "whole:-1,unasked", "orders-3": "whole:95" }),
    );
    shows("two-histories", 1, () => at.see({ "orders-3": "whole@B:95" }));
    shows("stopped", 0, () => {
      at.pulumi({ prints: JSON.stringify(exported([{ ...orders, state: "stopped" }])) });
      at.see({ "orders-1": "whole:95,held", "orders-2": "whole:95,held", "orders-3": "whole:95,held,safe" });
    });
    shows("a-start-was-cut", 1, () =>
      at.see({ "orders-1": "whole:95,held", "orders-2": "whole:95,held", "orders-3": "synced/1" }),
    );
    shows("a-run-was-cut-while-a-member-left", 1, () => {
      at.pulumi({
        prints: JSON.stringify(
          exported([
            {
              ...orders,
              status: "failed",
              failure: ["leave orders-3: the connection to orders-3 was lost"],
              members: orders.members.slice(0, 2),
              owner: orders.owner,
            },
          ]),
        ),
      });
      at.see({ "orders-1": "synced/2", "orders-2": "synced/2", "orders-3": "whole:95" });
    });
    shows("an-upgrade-was-cut", 1, () => {
      const servers = { ...orders.servers, image: "debian-13" };
      at.pulumi({
        prints: JSON.stringify(
          exported([
            {
              ...orders,
              status: "failed",
              options: { ...orders.options, version: "11.8" },
              servers,
              images: { "orders-1": "debian-12", "orders-2": "debian-13", "orders-3": "debian-12" },
            },
          ]),
        ),
      });
      at.see({ "orders-1": "synced,is=10.11", "orders-2": "synced,is=11.8", "orders-3": "synced,is=10.11" });
    });
    shows("another-authority-is-trusted-by-all", 0, () => {
      at.pulumi({ prints: JSON.stringify(exported([{ ...orders, authorities: ["2"] }])) });
      at.see({ "orders-1": "synced,by=2", "orders-2": "synced,by=2", "orders-3": "synced,by=2" });
    });
    shows("a-run-is-under-way", 1, () => {
      at.see({ "orders-3": "starting" });
      at.leases["orders-2"] = "shop/test: replace orders-3, on laptop, since 2026-11-24T01:17:29.878Z";
    });
  });

  it("observes passively, with one connection per guest and a short timeout", async () => {
    await at.run("status");
    deepEqual(
      [at.fleet.glanced.sort(), [...at.fleet.dialled].sort()],
      [
        ["orders-1", "orders-2", "orders-3"],
        ["orders-1", "orders-2", "orders-3"],
      ],
    );
    deepEqual(at.fleet.patience, { "orders-1": 10, "orders-2": 10, "orders-3": 10 });
  });

  it("prints the documented structure with --json", async () => {
    at.see({ "orders-1": "synced/2", "orders-2": "whole:95", "orders-3": "synced/2" });
    at.vitals["orders-3"] = { local_recv_queue: 3 };
    at.tuningReports["orders-3"] =
      "version=v1\nmemory=2048\ncores=1\nsettings.gcache.size=512M\nkernel.vm.swappiness=1\n";
    const tuning = {
      version: "v1",
      memory: 2048,
      cores: 1,
      settings: { "gcache.size": "512M" },
      kernel: { "vm.swappiness": "1" },
    };
    const { code, out, error } = await at.run("status --json");
    deepEqual([code, error], [1, ""]);
    const well = {
      role: "in cluster",
      state: "Synced",
      leaving: false,
      disk: { used: 12 * gibibyte, size: 100 * gibibyte },
      version: "10.11.19",
      tuning: null,
      updates: null,
    };
    deepEqual(JSON.parse(out), {
      clusters: [
        {
          name: "orders",
          datastore: "galera",
          well: false,
          underWay: null,
          backups: null,
          members: [
            { ...well, name: "orders-1", address: "198.18.0.11", lag: { words: "0 writes", waiting: 0, paused: 0 } },
            { ...well, name: "orders-2", address: "198.18.0.12", role: "down", state: "failed", lag: null },
            {
              ...well,
              name: "orders-3",
              address: "198.18.0.13",
              lag: { words: "3 writes", waiting: 3, paused: 0 },
              tuning,
            },
          ],
          plan: ["join orders-2", "verify orders-1 orders-2 orders-3"],
          warnings: [],
          wrong: [
            {
              member: "orders-2",
              what: "MariaDB is not running on orders-2: its unit is failed",
              next: "npx pulumi-openstack-datastores logs orders-2",
            },
            {
              member: null,
              what: "the next run would perform these steps: join orders-2; verify orders-1 orders-2 orders-3",
              next: "pulumi refresh && pulumi up",
            },
          ],
        },
      ],
    });
  });

  it("exits with 0 and lists no problems with --json if the stack is healthy", async () => {
    equal((await at.run("status --json")).code, 0);
    deepEqual(await json().then(({ well, plan, wrong }) => ({ well, plan, wrong })), {
      well: true,
      plan: [],
      wrong: [],
    });
  });

  it("includes --cwd and --stack in each suggested command", async () => {
    at.see({ "orders-1": "synced/2", "orders-2": "whole:95", "orders-3": "synced/2" });
    const { out } = await at.run("status --cwd /srv/shop --stack acme/shop/prod");
    deepEqual(at.asked, ["stack export --show-secrets --non-interactive --cwd /srv/shop --stack acme/shop/prod"]);
    for (const command of ["npx pulumi-openstack-datastores logs orders-2", "pulumi refresh", "pulumi up"])
      ok(out.includes(`${command} --cwd /srv/shop --stack acme/shop/prod`), out);
  });

  it("suggests its own ssh command, which knows the key and the bastion, and omits sudo for root", async () => {
    at.used["orders-1"] = 96 * gibibyte;
    for (const [access, words] of [
      [
        { ...orders.access, bastion: { host: "203.0.113.7", user: "jump", port: 2222 } },
        "npx pulumi-openstack-datastores ssh orders-1 -- 'sudo du -xh",
      ],
      [{ ...orders.access, user: "root" }, "npx pulumi-openstack-datastores ssh orders-1 -- 'du -xh"],
    ] as const) {
      at.pulumi({ prints: JSON.stringify(exported([{ ...orders, access }])) });
      ok((await json()).wrong[0]!.next!.startsWith(words));
    }
  });

  it("trusts only the bastion host key that is pinned in the state", async () => {
    const bastion = { host: "203.0.113.7", user: "jump", port: 2222 };
    at.pulumi({
      prints: JSON.stringify(
        exported([
          {
            ...orders,
            access: { ...orders.access, bastion },
            pins: { ...orders.pins, "203.0.113.7:2222": "SHA256:of-before" },
          },
        ]),
      ),
    });
    for (const command of ["status", "logs orders-1"]) {
      delete at.fleet.accepted.bastion;
      await at.run(command);
      deepEqual(at.fleet.accepted.bastion, ["SHA256:of-before"], command);
    }
  });

  it("skips planning and volume inspection while a run is in progress, and reports no problem", async () => {
    at.leases["orders-1"] = "shop/test: members 3 to 5, on laptop";
    const { underWay, well } = await json();
    deepEqual([underWay, well, at.fleet.glanced], ["shop/test: members 3 to 5, on laptop", true, []]);
  });

  it("reports that the last run did not finish, with the remaining steps if there are any", async () => {
    at.pulumi({ prints: JSON.stringify(exported([{ ...orders, status: "failed" }])) });
    deepEqual(await wrongs(), ["the last `pulumi up` did not finish"]);
    at.see({ "orders-2": "ready" });
    deepEqual((await wrongs()).slice(1), [
      "the last `pulumi up` did not finish",
      "the next run would perform these steps: join orders-2; verify orders-1 orders-2 orders-3",
    ]);
  });

  it("prints a refusal instead of a plan", async () => {
    at.see({ "orders-2": "emptied" });
    const { plan, wrong } = await json();
    deepEqual(plan, []);
    match(
      wrong.at(-1)!.what,
      /^refused: cannot bootstrap or join a cluster with a member whose data has disappeared\. .*Way forward: /,
    );
    equal(wrong.at(-1)!.next, null);
  });

  it("prints each member's address and server if no guest is reachable", async () => {
    for (const { name } of known.members) at.fleet.unreachable.add(name);
    const { code, out } = await at.run("status");
    equal(code, 1);
    for (const { name, address, server } of known.members)
      ok(out.includes(name) && out.includes(address) && out.includes(`openstack server show ${server}`));
  });

  it("reports only the affected member as unreachable if its disk does not respond", async () => {
    const { answer } = at.fleet;
    at.fleet.answer = (name, command) => {
      if (name === "orders-2" && command.includes("df "))
        throw new Error("orders-2: `df` failed (exit code 124): the command did not finish within 60 s");
      return answer(name, command);
    };
    deepEqual(
      (await json()).members.map(({ role }) => role),
      ["in cluster", "unreachable", "in cluster"],
    );
    match((await wrongs())[0]!, /^cannot inspect orders-2: .*did not finish within 60 s$/);
  });

  describe("with several clusters in the stack", () => {
    beforeEach(() => {
      at.end();
      at = new Terminal([orders, others]);
    });

    it("shows all clusters, and exits with 1 if one is unhealthy", async () => {
      const { code, out } = await at.run("status");
      equal(code, 0);
      match(out, /orders \(galera, 3 members\)[^]*all healthy\n\nstock \(galera, 3 members\)[^]*all healthy\n$/);
      at.see({ "stock-5": "whole:9" });
      equal((await at.run("status")).code, 1);
    });

    it("shows only the named cluster, and connects only to its guests", async () => {
      const { out } = await at.run("status --cluster stock");
      equal((await at.run("status stock")).out, out);
      doesNotMatch(out, /orders/);
      deepEqual(
        at.fleet.dialled.filter((name) => !name.startsWith("stock-")),
        [],
      );
    });

    it("lists the available clusters if the named one does not exist", async () => {
      const { code, out, error } = await at.run("status --cluster sales");
      deepEqual(
        [code, out, error],
        [
          2,
          "",
          "pulumi-openstack-datastores: cannot find cluster sales in the stack. Available clusters: orders, stock\n",
        ],
      );
    });
  });

  describe("with colours", () => {
    it("prints the same text, with unhealthy members in red and healthy ones in green", async () => {
      at.see({ "orders-1": "synced/2", "orders-2": "whole:95", "orders-3": "synced/2" });
      const [plain, coloured] = [await at.run("status"), await at.run("status", { colours: true })];
      equal(stripVTControlCharacters(coloured.out), plain.out);
      ok(coloured.out.includes("\u001b[31mdown") && coloured.out.includes("\u001b[32min cluster"));
      equal(plain.out.includes("\u001b"), false);
    });
  });

  it("strips control characters from a guest's output", () => {
    const evil = "one\u001b]0;title\u0007\ntwo\u009b2J";
    const status: ClusterStatus = {
      name: "orders",
      datastore: "galera",
      well: false,
      underWay: evil,
      backups: null,
      plan: [],
      warnings: [],
      wrong: [{ member: "orders-1", what: evil, next: null }],
      members: [
        {
          name: "orders-1",
          address: "192.0.2.1",
          leaving: false,
          role: "silent",
          state: evil,
          lag: null,
          disk: null,
          version: null,
          tuning: null,
          updates: null,
        },
      ],
    };
    const printed = formatClusterStatus(status, false);
    doesNotMatch(printed.replaceAll("\n", ""), /\p{Cc}/u);
    equal(printed.split("one ]0;title two 2J").length, 4);
  });

  it("prints no secrets when it reports problems", async () => {
    at.see({ "orders-1": "emptied", "orders-2": "foreign", "orders-3": "split" });
    at.used["orders-1"] = 100 * gibibyte;
    for (const command of ["status", "status --json"]) {
      const { out, error } = await at.run(command);
      for (const secret of [rootPassword, privateKey, "PRIVATE KEY", known.authority.key])
        ok(!`${out}${error}`.includes(secret), secret);
    }
  });

  describe("prints a one-line error and exits with 2", () => {
    const says = (what: string, prepare: () => void, line: RegExp, command = "status --json") =>
      it(what, async () => {
        prepare();
        const { code, out, error } = await at.run(command);
        deepEqual([code, out], [2, ""]);
        match(error, line);
        equal(error.trim().split("\n").length, 1);
        for (const secret of [rootPassword, "PRIVATE KEY"]) ok(!error.includes(secret), error);
      });

    says(
      "when pulumi is not on PATH",
      () => at.without(),
      /^pulumi-openstack-datastores: cannot find `pulumi` on PATH\. Install it \(see https:/,
    );
    says(
      "when the stack has no cluster",
      () => at.pulumi({ prints: JSON.stringify(exported([])) }),
      /cannot find any database cluster in the stack\. .*`pulumi up` /,
    );
    says(
      "when the stack has no resources yet",
      () => at.pulumi({ prints: '{"version":3,"deployment":{"manifest":{}}}' }),
      /cannot find any database cluster in the stack/,
    );
    says(
      "when pulumi prints invalid JSON, without repeating that output",
      () => at.pulumi({ prints: `${rootPassword} ${privateKey}` }),
      /cannot parse the output of `pulumi stack export --show-secrets` as a state with readable secrets$/m,
    );
    says(
      "when pulumi does not reveal the secrets",
      () => at.pulumi({ prints: JSON.stringify(exported([orders])).replaceAll('"plaintext"', '"ciphertext"') }),
      /cannot parse the output of `pulumi stack export --show-secrets` as a state with readable secrets$/m,
    );
    says(
      "when pulumi fails without a message",
      () => at.pulumi({ code: 255 }),
      /pulumi stack export: exited with code 255 and no error message/,
    );
    says(
      "when the state has a different version",
      () => at.pulumi({ prints: JSON.stringify(exported([{ ...orders, stateVersion: 2 as never }])) }),
      /cannot read the state of orders with this version of the package\. Use the version that wrote the state: .*stateVersion/,
    );
  });
});
