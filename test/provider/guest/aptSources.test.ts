import { equal } from "node:assert/strict";
import { addAptSource } from "../../../provider/guest/aptSources";

describe("a package source", () => {
  it("is restricted to its signing key on every line", async () => {
    const files = new Map<string, string>();
    const write = async (path: string, text: string) => Boolean(files.set(path, text));
    const guest = { name: "db-1", log: () => undefined, probe: async () => "", run: async () => "", write };
    const source = "deb https://a.example one main\n  deb [arch=amd64] https://b.example two main";
    await addAptSource(guest, { source, key: "a key" });
    equal(
      files.get("/etc/apt/sources.list.d/datastores.list"),
      "deb [signed-by=/etc/apt/keyrings/datastores.asc] https://a.example one main\n" +
        "deb [signed-by=/etc/apt/keyrings/datastores.asc arch=amd64] https://b.example two main\n",
    );
  });
});
