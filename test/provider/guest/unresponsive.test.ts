import { deepEqual } from "node:assert/strict";
import type { Guest } from "../../../provider/guest/guest";
import { awaitAndLogReconfiguration } from "../../../provider/guest/unresponsive";

describe("the settings of an unresponsive server", () => {
  const took = async (told: Promise<boolean>): Promise<[took: boolean, words: string]> => {
    let words = "";
    const guest = {
      log: (line: string) => {
        words = line;
      },
    } as Guest;
    return [await awaitAndLogReconfiguration(guest, told), words];
  };

  it("count as applied only if the server accepted them, and otherwise need a restart", async () => {
    deepEqual(await took(Promise.resolve(true)), [
      true,
      "the server responds again and has applied its settings; skipping the restart",
    ]);
    deepEqual(await took(Promise.resolve(false)), [
      false,
      "the server responded only briefly, so its settings were not applied",
    ]);
    deepEqual(await took(Promise.reject(new Error("too many connections"))), [
      false,
      "the server responds only intermittently and did not apply its settings: too many connections",
    ]);
  });
});
