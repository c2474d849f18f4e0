import { deepEqual, equal, match } from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { serveCassandra, up } from "../../devcloud";
import { publishRepository, packageServer } from "../../devcloud/packages";
import { releases } from "../../tools/cassandra";
import { mavenOnly } from "../support/maven";
import { rootOnly } from "./cloud";
import { Servers } from "./servers";

describe("a repository that a devcloud publishes", () => {
  let scratch: string;
  beforeEach(() => {
    scratch = mkdtempSync(join(tmpdir(), "served-"));
  });
  afterEach(() => rmSync(scratch, { recursive: true }));

  it("is copied once, and again after it has been signed again", async () => {
    const folder = join(scratch, "repository");
    mkdirSync(join(folder, "dists/50x"), { recursive: true });
    const signed = "dists/50x/InRelease";
    const copy = join(scratch, "state", packageServer.folder, "thing", signed);
    const laid = async (text: string) => {
      writeFileSync(join(folder, signed), text);
      const { address } = await publishRepository(join(scratch, "state"), "thing", { folder, key: "" });
      equal(address, "http://packages.devcloud.internal/thing");
      equal(readFileSync(copy, "utf8"), text);
      return statSync(copy).ino;
    };
    const first = await laid("one");
    equal(await laid("one"), first);
    await laid("two");
  });
});

describe("packages for guests", function () {
  this.timeout("10m");
  let servers: Servers;

  before(async function () {
    rootOnly(this);
    mavenOnly(this);
    await up(() => undefined);
    servers = await Servers.of("packages");
    await servers.create("one");
  });

  after(async () => {
    if (servers) await servers.remove();
  });

  it("serves Cassandra's repository to a guest's apt, and gives all callers the same source", async () => {
    const [{ source, key }, again] = await Promise.all([
      serveCassandra("5.0", console.log),
      serveCassandra("5.0", console.log),
    ]);
    deepEqual(again, { source, key });
    const file = "/etc/apt/keyrings/cassandra.asc";
    await servers.ssh(
      "one",
      `sudo install -d -m 755 /etc/apt/keyrings && echo '${key}' | sudo tee ${file} >/dev/null
echo 'deb [signed-by=${file}] ${source}' | sudo tee /etc/apt/sources.list.d/cassandra.list >/dev/null`,
    );
    const updated = await servers.ssh("one", "sudo apt-get update 2>&1");
    match(updated, /packages\.devcloud\.internal\/cassandra-5\.0 50x InRelease/);
    equal(/^[EW]:/m.exec(updated), null);
    const versions = await servers.ssh("one", "apt-cache madison cassandra | cut -d '|' -f 2 | tr -d ' '");
    deepEqual(versions.split("\n").sort(), [...releases]);
    equal(
      await servers.ssh(
        "one",
        "cd /tmp && apt-get download cassandra >/dev/null && dpkg-deb -f cassandra*.deb Version",
      ),
      releases.at(-1),
    );
  });
});
