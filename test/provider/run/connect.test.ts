import { deepEqual, equal, match, rejects } from "node:assert/strict";
import type { Outputs } from "../../../provider/document/inputs";
import { pickJournaledArguments } from "../../../provider/document/journal";
import * as ssh from "../../../provider/guest/ssh";
import { read, update } from "../../../provider/lifecycle";
import { connectToCluster } from "../../../provider/run/connect";
import { orders, Terminal } from "../../cli/terminal";
import { withFakeNova } from "../../support/access";
import { known } from "../../support/document";
import { keysOf } from "../../support/nova";
import { all, sight } from "../datastores/galera/model";
import { newKey, publicHalf, Reachable } from "../guest/sshd";

const names = known.members.map(({ name }) => name);
const [first, second] = known.members as [(typeof known.members)[0], (typeof known.members)[0]];
const fingerprintOf = (keys: string) => ssh.hostKeyFingerprintsOf(keys, "keys")[0]!;

describe("the host key of a member after an interrupted rebuild", () => {
  const nova = withFakeNova();
  beforeEach(() => {
    Object.assign(nova.images, { "image-12": "debian-12", "image-14": "debian-14" });
    nova.noConsole = undefined;
    nova.asked.length = 0;
    for (const { server } of known.members)
      nova.servers[server] = { status: "ACTIVE", task: null, flavor: "m1.small", image: "image-12" };
  });

  const stored: Outputs = { ...orders, seen: all(names, "synced") };
  const unsettled: Outputs = { ...stored, images: Object.fromEntries(names.map((name) => [name, ""])) };

  describe("with real SSH", () => {
    const at = new Reachable("127.198.18.51");
    const pin = fingerprintOf(publicHalf(newKey()).line);
    const onConsole = (key: string) =>
      `-----BEGIN SSH HOST KEY KEYS-----\n${publicHalf(key).line} root@a\n-----END SSH HOST KEY KEYS-----\n`;
    const rebuild = (image = "image-13", key = at.sshd.hostKey) =>
      Object.assign(nova.servers[first.server]!, { image, console: onConsole(key) });

    /** Returns the member's answer or the connection error, and the pin that would be stored. */
    async function contact(state: Outputs, pinned = pin): Promise<[string, string]> {
      const members = [{ ...first, address: at.address }];
      const pins = { [first.server]: pinned };
      const { guests } = connectToCluster(
        { ...state, members, known: members, access: at.session.access },
        { leaving: [], pins, seconds: 2, log: at.session.log },
      );
      const answer = await guests.reach(first.name).then((guest) => guest.probe("printf in"), String);
      const shown = await guests.pinsToStore(members);
      await guests.close();
      return [answer, shown[first.server]!];
    }
    const newPin = () => fingerprintOf(publicHalf(at.sshd.hostKey).line);
    const isRejected = async (state: Outputs, message = /shows the host key/) => {
      const [answer, kept] = await contact(state);
      match(answer, message);
      deepEqual([kept, at.sshd.commands], [pin, []]);
    };

    it("is accepted if the console shows it and Nova reports another image", async () => {
      rebuild();
      deepEqual(await contact(stored), ["in", newPin()]);
      deepEqual(at.said, [
        `[orders/orders-1] the server was rebuilt, and its console shows the new host key; accepted ${newPin()}`,
      ]);
    });

    it("is accepted if the image in the state has been deleted since", async () => {
      rebuild();
      delete nova.images["image-12"];
      deepEqual(await contact(stored), ["in", newPin()]);
    });

    it("is accepted with the same image only if the state says that a rebuild may have happened", async () => {
      rebuild("image-12");
      await isRejected(stored);
      deepEqual(await contact(unsettled), ["in", newPin()]);
    });

    it("is rejected if the console shows another key", async () => {
      rebuild("image-13", newKey());
      for (const state of [stored, unsettled]) await isRejected(state);
    });

    it("is rejected without a console, with the advice to run `pulumi up`", async () => {
      rebuild();
      nova.noConsole = 501;
      await isRejected(unsettled, /shows the host key .* console shows no host keys\. Run `pulumi up`/);
    });

    it("is rejected while Nova refuses to answer", async () => {
      rebuild();
      nova.closed = true;
      await isRejected(unsettled, /shows the host key .* the cloud returned HTTP 403/).finally(
        () => (nova.closed = false),
      );
    });

    it("needs no call to Nova if it matches its pin", async () => {
      deepEqual([await contact(unsettled, newPin()), nova.asked], [["in", newPin()], []]);
    });
  });

  describe("with simulated members", () => {
    let terminal: Terminal;
    const newPin = fingerprintOf(keysOf(7));
    beforeEach(() => {
      terminal = new Terminal([unsettled]);
      const { fleet } = terminal;
      Object.assign(nova.servers[first.server]!, { image: "image-13", console: keysOf(7) });
      fleet.seen = { ...all(names, "synced/2"), "orders-1": sight("whole:2,uninstalled,unmounted,unconfigured", 3) };
      fleet.hostKeys["orders-1"] = newPin;
      // Another rebuild gives the member the key that the console then shows.
      fleet.beforeStep = (step, name) => {
        if (step === "rebuild") delete fleet.hostKeys[name];
      };
    });
    afterEach(() => terminal.end());

    const withImage = (image: string) => ({ ...known, servers: { ...known.servers, image } });
    /** Runs a program with this image, after a run that was killed while it changed the image to debian-13. */
    const up = async (image: string, olds = stored) => {
      const unfinished = [{ revision: 1, arguments: pickJournaledArguments(withImage("debian-13")) }];
      return (await update("orders", olds, { ...withImage(image), revision: 2, unfinished })).outs as Outputs;
    };
    const failureOf = (run: Promise<unknown>) =>
      run.then(
        () => Promise.reject(new Error("the run should have failed")),
        (error: { properties: Outputs }) => error.properties,
      );
    const rebuilt = () => terminal.fleet.done.filter((line) => line.startsWith("rebuild")).map((line) => line.slice(8));

    for (const hasConsole of [true, false])
      for (const [program, image, expected] of [
        ["the same", "debian-13", ["orders-2", "orders-3"]],
        ["the previous", "debian-12", ["orders-1"]],
        ["a third", "debian-14", names],
      ] as const)
        it(`is accepted by a run with ${program} image, ${hasConsole ? "with" : "without"} a console`, async () => {
          nova.noConsole = hasConsole ? undefined : 501;
          const { pins, images } = await up(image);
          deepEqual([rebuilt(), Object.values(images!)], [expected, [image, image, image]]);
          if (image === "debian-13") equal(pins[first.server], newPin);
          if (image === "debian-12") equal(pins[second.server], stored.pins[second.server]);
        });

    it("is not accepted without a console from a member that was not rebuilt", async () => {
      nova.noConsole = 501;
      terminal.fleet.hostKeys["orders-2"] = "SHA256:another";
      const { pins, unreached } = await failureOf(up("debian-12"));
      deepEqual([unreached, pins[second.server]], [["orders-2"], stored.pins[second.server]]);
    });

    it("is accepted without a console by a run that reverts a rebuild in which a run failed", async () => {
      nova.noConsole = 501;
      const images = { "orders-1": "", "orders-2": "debian-12", "orders-3": "debian-12" };
      await up("debian-12", { ...stored, ...withImage("debian-13"), status: "failed", revision: 1, images });
      deepEqual(rebuilt(), ["orders-1"]);
    });

    it("is still accepted after a run that could not reach the member", async () => {
      terminal.fleet.unreachable.add("orders-1");
      const failed = await failureOf(up("debian-13"));
      terminal.fleet.unreachable.clear();
      equal((await up("debian-13", failed)).pins[first.server], newPin);
    });

    it("must not change again during the run, also without a console", async () => {
      nova.noConsole = 501;
      terminal.fleet.beforeStep = () => {
        terminal.fleet.hostKeys["orders-1"] = "SHA256:another";
        terminal.fleet.drop("orders-1");
      };
      await rejects(up("debian-13"), /cannot reconnect to orders-1: orders-1 shows the host key SHA256:another/);
    });

    it("is pinned by a refresh", async () => {
      const { pins, unreached } = (await read("orders", stored)).props as Outputs;
      deepEqual([pins, unreached], [{ ...stored.pins, [first.server]: newPin }, []]);
    });

    it("is accepted by the command line, which says what to do without access to Nova", async () => {
      const { OS_AUTH_URL } = process.env;
      delete process.env.OS_AUTH_URL;
      const refused = await terminal.run("logs orders-1").finally(() => (process.env.OS_AUTH_URL = OS_AUTH_URL));
      equal(refused.code, 2);
      match(
        refused.error,
        /shows the host key .* may have rebuilt the server\. .*provide OpenStack credentials .*OS_AUTH_URL/,
      );
      const { code, out } = await terminal.run("logs orders-1");
      deepEqual([code, out], [0, "orders-1 told this\n"]);
    });
  });
});
