import { equal, rejects } from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import execa from "execa";
import { waitUntil } from "../../provider/waiting";

/** The test runs in a child process, because a cancellation cannot be undone. */
const isChild = process.env.INTERRUPTION === "child";

describe("a cancelled run", () => {
  if (!isChild)
    it("stops waiting as soon as the engine cancels it on the first Ctrl-C", async function () {
      this.timeout(60_000);
      const { exitCode, stdout } = await execa(process.execPath, ["node_modules/mocha/bin/mocha.js", __filename], {
        env: { INTERRUPTION: "child", TESTS_ENDED: "" },
        reject: false,
      });
      equal(exitCode, 0, stdout);
    });

  if (isChild)
    it("reacts only to the engine's Cancel call", async () => {
      const server = createServer((_, response) => response.end()).listen(0, "127.0.0.1");
      await once(server, "listening");
      const engine = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
      const call = async (name: string) => {
        await once(
          engine
            .request({ ":method": "POST", ":path": `/pulumirpc.ResourceProvider/${name}` })
            .resume()
            .end(),
          "close",
        );
      };
      const waiting = waitUntil("peace", { seconds: 60, every: 1 }, async () => "war");
      let ended = false;
      waiting.catch(() => {
        ended = true;
      });
      await call("Diff");
      equal(ended, false);
      await call("Cancel");
      await rejects(waiting, {
        name: "Interrupted",
        message: /^cancelled while waiting for peace; last seen: war\. .*Run `pulumi up` again/,
      });
      engine.close();
      server.close();
    });
});
