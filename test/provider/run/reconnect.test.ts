import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import timers from "node:timers";
import { setTimeout as sleep } from "node:timers/promises";
import { galera } from "../../../provider/datastores/galera";
import type { Outputs } from "../../../provider/document/inputs";
import { errorMessage } from "../../../provider/errors";
import { waitUntil } from "../../../provider/waiting";
import type { Guest } from "../../../provider/guest/guest";
import { requireLeaseScript } from "../../../provider/guest/lease";
import * as ssh from "../../../provider/guest/ssh";
import { update } from "../../../provider/lifecycle";
import type { RunContext } from "../../../provider/member/runContext";
import { reconnectLimits } from "../../../provider/run/reconnect";
import { isSamePublicKey } from "../../../provider/security/sshKeys";
import { withAccess, withFakeNova } from "../../support/access";
import { known } from "../../support/document";
import { Fleet } from "../../support/fleet";
import { all, sight } from "../datastores/galera/model";
import { Box, needsRoot } from "../guest/box";
import { newKey, publicHalf, Sshd } from "../guest/sshd";

const names = known.members.map(({ name }) => name);
const restarting = { vendor: "mariadb", configuration: { max_connections: 500, performance_schema: "ON" } };

const stateOf = (document: typeof known): Outputs => ({
  ...document,
  stateVersion: 1,
  status: "ready",
  known: document.members,
  seen: all(names, "synced"),
  unreached: [],
  pins: {},
});

interface Failure {
  reasons: string[];
  properties: Outputs;
}

const failureOf = (run: Promise<unknown>): Promise<Failure> =>
  run.then(
    () => Promise.reject(new Error("the run should have failed")),
    (error: Failure) => error,
  );

describe("a run whose SSH connection drops", () => {
  // The database is simulated. The connections, the commands and the leases are real.
  before(needsRoot);
  withAccess();
  const privateKey = newKey();
  const members = known.members.map((member, index) => ({ ...member, address: `127.198.18.${41 + index}` }));
  const program = { ...known, members, access: { user: "root", privateKey } };
  const defaults = { ...reconnectLimits };
  const { connectToGuest, connectBastion } = ssh;
  const { setInterval } = timers;

  type Hook = (guest: Guest, cluster: RunContext) => Promise<unknown> | void;
  let fleet: Fleet;
  let boxes: Record<string, Box>;
  let servers: Record<string, Sshd>;
  /** Actions to run the next times that a member is observed or gets a step, by keys such as `restart orders-2`. */
  let hooks: Record<string, Hook[]>;
  let renew: () => void;

  const listen = async (name: string) => {
    servers[name] = new Sshd(boxes[name]!, privateKey);
    await servers[name].listen(members.find((member) => member.name === name)!.address, 22);
  };
  const callHook = async (what: string, cluster: RunContext, name: string) =>
    hooks[`${what} ${name}`]?.shift()?.(await cluster.guest(name), cluster);

  beforeEach(async () => {
    fleet = new Fleet(all(names, "synced,unconfigured,old"));
    Object.assign(ssh, { connectToGuest, connectBastion });
    Object.assign(timers, { setInterval: (act: () => void) => void (renew = act) });
    [boxes, servers, hooks] = [Object.fromEntries(names.map((name) => [name, new Box()])), {}, {}];
    await Promise.all(names.map(listen));
    const { observe } = galera;
    galera.observe = async (cluster, member) => {
      await callHook("observe", cluster, member.name);
      return observe(cluster, member);
    };
    for (const [what, step] of Object.entries(galera.actions.handlers))
      galera.actions.handlers[what as keyof typeof galera.actions.handlers] = async (cluster, member, planned) => {
        await callHook(what, cluster, member.name);
        if (what === "restart") await (await cluster.guest(member.name)).run("echo restart >>/run/log");
        await step(cluster, member, planned);
      };
  });
  afterEach(async () => {
    fleet.end();
    Object.assign(reconnectLimits, defaults);
    Object.assign(timers, { setInterval });
    await Promise.all(Object.values(servers).map((server) => server.end()));
    for (const box of Object.values(boxes)) box.end();
  });

  const up = async (more: object = {}, olds: Outputs = stateOf(program)) =>
    (await update("orders", olds, { ...program, options: restarting, ...more })).outs as Outputs;
  const drop = async (name: string) => {
    servers[name]!.cut();
    servers[name]!.connections.length = 0;
    await sleep(50);
  };
  /** Drops the connection, and then needs it. */
  const dropAndLook: Hook = async (guest) => {
    await drop(guest.name);
    await guest.probe("true");
  };
  const restarts = () => fleet.done.filter((line) => line.startsWith("restart"));
  const everyRestart = names.map((name) => `restart ${name}`);
  const reconnections = () => fleet.printed.filter((line) => line.includes("; reconnecting"));
  const leases = () => names.flatMap((name) => boxes[name]!.held.slice(0, 1));
  const untilPrinted = (text: string) =>
    waitUntil(text, { seconds: 25, every: 20 }, async () => fleet.printed.some((line) => line.includes(text)) || "no");
  /** A command that runs until the test removes the file /run/log, for 30 s at most. */
  const whileLogExists = "for i in $(seq 300); do [ -e /run/log ] || break; sleep 0.1; done";
  const logOf = (name: string) => readFileSync(join(boxes[name]!.folder, "run/log"), "utf8").trim().split("\n");

  it("waits for a running command, does not send it again, and finishes the change", async () => {
    hooks["restart orders-2"] = [
      (guest) =>
        Promise.all([
          guest.run(
            `echo begun >>/run/log; (trap '' TERM; ${whileLogExists}; echo ended >>/run/log) >/dev/null 2>&1 & wait`,
          ),
          waitUntil("the command to begin", { seconds: 10, every: 20 }, async () => {
            return (await guest.probe("cat /run/log 2>/dev/null || true")) !== "" || "no log";
          }).then(() => drop("orders-2")),
        ]),
    ];
    const endCommand = async () => {
      await untilPrinted("is still running; waiting");
      await sleep(500);
      deepEqual(logOf("orders-2"), ["begun"]);
      rmSync(join(boxes["orders-2"]!.folder, "run/log"));
    };
    const [{ status }] = await Promise.all([up(), endCommand()]);
    equal(status, "ready");
    deepEqual([restarts(), logOf("orders-2"), leases()], [everyRestart, ["ended", "restart"], []]);
    const printed = fleet.printed.join("\n");
    match(printed, /^\[orders\] interrupted: restart orders-2: .*the connection was lost/m);
    match(
      printed,
      new RegExp(
        [
          "lost the SSH connection to orders-2; reconnecting \\(1 of 5\\)",
          "a command from before the connection dropped is still running; waiting for it to finish",
          "reconnected; continuing from the current state of the members",
          "plan: restart orders-2; restart orders-3; verify",
        ].join("\n.*"),
      ),
    );
  });

  it("discards an interrupted observation", async () => {
    hooks["observe orders-3"] = [dropAndLook];
    await up();
    deepEqual([restarts(), reconnections().length], [everyRestart, 1]);
  });

  it("abandons a wait that mistakes the drop for a slow database", async () => {
    hooks["restart orders-1"] = [
      async (guest) => {
        await drop("orders-1");
        await waitUntil("an answer", { seconds: 3600 }, () =>
          guest.probe("true").then(() => true as const, errorMessage),
        );
      },
    ];
    await up();
    deepEqual([restarts(), reconnections().length], [everyRestart, 1]);
  });

  it("finishes the current step if an idle connection drops, then reconnects and renews its lease", async () => {
    hooks["restart orders-1"] = [
      async () => {
        await drop("orders-3");
        renew();
        await waitUntil("another member's database", { seconds: 5, steady: 2, every: 10 }, async () => true);
      },
    ];
    let atNextStep: unknown;
    hooks["restart orders-2"] = [
      async (guest) => {
        atNextStep = [restarts(), reconnections().length];
        const [id = ""] = boxes["orders-3"]!.held;
        boxes["orders-3"]!.hold(id, 1);
        const [, until] = boxes["orders-3"]!.held;
        renew();
        await waitUntil("the renewal", { seconds: 5, every: 20, log: guest.log }, async () => {
          return boxes["orders-3"]!.held[1] !== until || "not renewed";
        });
      },
    ];
    await up();
    deepEqual([atNextStep, restarts()], [[["restart orders-1"], 1], everyRestart]);
    ok(fleet.printed.some((line) => line.startsWith("[orders/orders-3] lease not renewed")));
  });

  it("refuses late commands from the interrupted attempt", async () => {
    let late: { id: string; cluster: RunContext };
    hooks["restart orders-1"] = [
      (guest, cluster) => {
        late = { id: boxes["orders-1"]!.held[0]!, cluster };
        return dropAndLook(guest, cluster);
      },
      async (guest) => {
        await rejects(guest.probe(requireLeaseScript(late.id)), /this run no longer holds the lease/);
        await rejects(late.cluster.guest("orders-2"), /cannot connect to orders-2 from a step that has already ended/);
      },
    ];
    await up();
    deepEqual([restarts(), hooks["restart orders-1"]], [everyRestart, []]);
  });

  it("continues if its lease has expired and no other run has taken it", async () => {
    hooks["restart orders-2"] = [
      (guest, cluster) => {
        boxes["orders-2"]!.hold(boxes["orders-2"]!.held[0]!, -60);
        return dropAndLook(guest, cluster);
      },
    ];
    await up();
    deepEqual(restarts(), everyRestart);
  });

  for (const [what, happen, refusal] of [
    ["another run holds the lease", (box) => box.hold("run-2", 2), /lost its lease.*orders-2 is held by: shop\/test/],
    ["another run has come and gone", (box) => box.letGo(), /lost its lease.*the lease of orders-2 was removed/],
    [
      "the member has rebooted",
      (box) => rmSync(join(box.folder, "run/datastores"), { recursive: true }),
      /cannot continue after an unexpected reboot.*orders-2 rebooted during the run/,
    ],
  ] satisfies [string, (box: Box) => void, RegExp][])
    it(`stops if ${what}, and the next run finishes the change`, async () => {
      hooks["restart orders-2"] = [
        (guest, cluster) => {
          happen(boxes["orders-2"]!);
          return dropAndLook(guest, cluster);
        },
      ];
      const { reasons, properties } = await failureOf(up());
      match(reasons[0]!, /^restart orders-2: .*the connection was lost/);
      match(reasons[1]!, refusal);
      deepEqual([restarts(), leases()], [["restart orders-1"], what.includes("holds") ? ["run-2"] : []]);
      await up({}, properties);
      deepEqual(restarts(), everyRestart);
    });

  it("stops if the member shows another host key, and keeps the pinned one", async () => {
    let commands: string[] = [];
    const [pinned] = ssh.hostKeyFingerprintsOf(publicHalf(servers["orders-2"]!.hostKey).line, "key");
    hooks["restart orders-2"] = [
      async (guest) => {
        await servers["orders-2"]!.end();
        await listen("orders-2");
        ({ commands } = servers["orders-2"]!);
        await guest.probe("true");
      },
    ];
    const { reasons, properties } = await failureOf(up());
    match(reasons[1]!, /^cannot reconnect to orders-2: orders-2 .* shows the host key/);
    deepEqual([commands, properties.pins[members[1]!.server]], [[], pinned]);
  });

  it("stops if the member stays unreachable, and keeps the lease on a member whose command is still running", async () => {
    reconnectLimits.seconds = 1;
    hooks["restart orders-2"] = [
      async (guest, cluster) => {
        await (await cluster.guest("orders-3")).run(`touch /run/log; (${whileLogExists}) >/dev/null 2>&1 &`);
        await servers["orders-2"]!.end();
        await guest.probe("true");
      },
    ];
    const { reasons, properties } = await failureOf(up());
    match(
      reasons[1]!,
      /^cannot reconnect to orders-2: waited 1 s for SSH.*Run `pulumi up` again once it is reachable$/,
    );
    deepEqual([boxes["orders-1"]!.held.length, boxes["orders-3"]!.held.length], [0, 3]);
    deepEqual([restarts(), properties.unreached], [["restart orders-1"], ["orders-2"]]);
  });

  it("gives up after a limited number of drops", async () => {
    reconnectLimits.reconnections = 2;
    hooks["restart orders-2"] = Array<Hook>(10).fill(dropAndLook);
    const { reasons } = await failureOf(up());
    match(reasons[1]!, /^cannot continue: the SSH connection to orders-2 dropped after .* reconnected 2 times/);
    deepEqual([hooks["restart orders-2"].length, restarts()], [7, ["restart orders-1"]]);
  });

  it("does not repeat a step that failed for another reason, such as a command that was killed", async () => {
    hooks["restart orders-2"] = [(guest) => guest.run("kill -KILL $PPID $$")];
    const { reasons } = await failureOf(up());
    deepEqual([reasons.length, reconnections(), restarts()], [1, [], ["restart orders-1"]]);
  });

  for (const [when, key] of [
    ["before the canary is chosen", "observe orders-1"],
    ["after the canary has changed", "verify orders-1"],
  ] as const)
    it(`changes only the canary if the drop comes ${when}`, async () => {
      hooks[key] = [dropAndLook];
      await up({ rollout: { canary: true } });
      deepEqual([restarts(), reconnections().length], [["restart orders-3"], 1]);
    });

  it("changes all other members in the run that follows the canary", async () => {
    const afterCanary = await up({ rollout: { canary: true } });
    hooks["restart orders-1"] = [dropAndLook];
    await up({ rollout: { canary: true } }, afterCanary);
    deepEqual([restarts().slice(1), reconnections().length], [["restart orders-1", "restart orders-2"], 1]);
  });

  it("may run a step that the preview did not list, but only after it has begun a step", async () => {
    const dropOut: Hook = (guest, cluster) => {
      fleet.seen["orders-2"] = sight("synced,unconfigured,old", 3);
      return dropAndLook(guest, cluster);
    };
    const live = { options: { vendor: "mariadb", configuration: { max_connections: 600 } } };
    fleet.seen = all(names, "synced,unconfigured");
    hooks["observe orders-1"] = [dropOut];
    match((await failureOf(up(live))).reasons[0]!, /preview did not list: restart orders-2/);
    fleet.seen = all(names, "synced,unconfigured");
    hooks["verify orders-1"] = [dropOut];
    await up(live);
    deepEqual(restarts(), ["restart orders-2"]);
  });

  it("acquires the lease after reconnecting if it was waiting for a dead run's lease", async () => {
    boxes["orders-1"]!.hold("run-0", 30);
    const interfere = async () => {
      await untilPrinted("held by another run");
      await drop("orders-2");
      boxes["orders-1"]!.hold("run-0", 0);
    };
    await Promise.all([up(), interfere()]);
    deepEqual([restarts(), reconnections().length], [everyRestart, 1]);
  });

  it("reconnects to a dropped bastion once, and to all members through it", async () => {
    const bastion = (servers.bastion = new Sshd(boxes["orders-1"]!, privateKey));
    const { address: host, port } = await bastion.listen("127.198.18.40", 0);
    const access = { ...program.access, bastion: { host, port, user: "jump" } };
    hooks["restart orders-2"] = [(guest) => Promise.all([guest.probe("sleep 5"), drop("bastion")])];
    const { pins } = await up({ access });
    deepEqual([restarts(), bastion.connections.length, bastion.forwarded.length], [everyRestart, 1, 6]);
    equal(fleet.printed.filter((line) => line.includes("trusted on first use")).length, 4);
    ok(pins[`${host}:${port}`]);
  });
});

describe("a run whose SSH connection drops around a change in the cloud", () => {
  const nova = withFakeNova();

  let fleet: Fleet;
  beforeEach(() => {
    fleet = new Fleet(all(names, "synced"));
    nova.full = false;
    nova.asked.length = 0;
    for (const { server } of known.members)
      nova.servers[server] = { status: "ACTIVE", task: null, flavor: "m1.small", image: "image-12", keyPair: "shop" };
  });
  afterEach(() => fleet.end());
  const reconnections = () => fleet.printed.filter((line) => line.includes("; reconnecting")).length;
  const large = { ...known, servers: { ...known.servers, memberOverrides: { "orders-1": { flavor: "large" } } } };

  for (const [when, write] of Object.entries({ "is added": 2, "is removed": 5 }))
    it(`finishes a key rotation if the drop comes while a key ${when}`, async () => {
      const keys = [newKey(), newKey()];
      const [old, present] = (await Promise.all(keys.map(ssh.toPublicKey))) as [string, string];
      const [olds, news] = [old, present].map((publicKey, index) => ({
        ...known,
        access: { ...known.access, privateKey: keys[index]! },
        servers: { ...known.servers, publicKey },
      }));
      for (const name of names) fleet.authorized[name] = `${old}\n`;
      let writes = 0;
      fleet.beforeWrite = (name) => {
        if (++writes === write) fleet.drop(name);
      };
      await update("orders", stateOf(olds!), news!);
      const isOnlyPresent = (file: string) =>
        file
          .trim()
          .split("\n")
          .map((line) => isSamePublicKey(line, present));
      deepEqual([Object.values(fleet.authorized).map(isOnlyPresent), reconnections()], [[[true], [true], [true]], 1]);
    });

  it("reacquires the lease on a member that it rebooted itself", async () => {
    let isDropped = false;
    fleet.answer = (name, command) => {
      if (name !== "orders-1" || !nova.asked.includes("confirmResize")) return "";
      if (command.includes("echo rebooted")) return "rebooted\n";
      if (isDropped) return "";
      isDropped = true;
      fleet.drop(name);
      throw new Error("the connection was lost");
    };
    const { outs } = await update("orders", stateOf(known), large);
    deepEqual([outs!.status, reconnections(), nova.asked.filter((act) => act === "resize")], ["ready", 1, ["resize"]]);
  });

  it("does not repeat a failed resize that caused the drop", async () => {
    nova.full = true;
    fleet.beforeStep = (_, name) => fleet.drop(name);
    const { reasons } = await failureOf(update("orders", stateOf(known), large));
    match(reasons.join(), /^resize orders-1: Nova failed to resize/);
    deepEqual([reconnections(), nova.asked.filter((act) => act === "resize")], [0, ["resize"]]);
  });

  it("continues without a member that is to be forgotten and does not come back", async () => {
    const [leaving] = known.members.map((member) => ({ ...member, name: "orders-4", server: "server-4" }));
    fleet.seen["orders-4"] = sight("whole:2", 4);
    fleet.seen = { ...fleet.seen, ...all(names, "synced,unconfigured") };
    fleet.beforeStep = () => {
      if (fleet.unreachable.size === 0) fleet.drop("orders-4");
      fleet.unreachable.add("orders-4");
    };
    const olds = { ...stateOf(known), known: [...known.members, leaving!] };
    const { outs } = await update("orders", olds, { ...known, forget: ["orders-4"] });
    deepEqual([outs!.status, reconnections()], ["ready", 1]);
  });
});
