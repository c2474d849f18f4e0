import { deepEqual, equal, match, ok } from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { inOrder } from "../support/inOrder";
import { debOf, labFor, type Host } from "./lab";
import { releases } from "./packages";
import { breaks, rules } from "./rules";

const textOf = (ending: string): string =>
  readdirSync(__dirname, { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(ending))
    .map((name) => readFileSync(join(__dirname, name), "utf8"))
    .join("\n");

const namesIn = (text: string, call: string) =>
  [...text.matchAll(new RegExp(`${call}\\(\\s*"([a-z-]+)"`, "g"))].map(([, name]) => name!);

const things = `CREATE TABLE t (id int, text varchar); INSERT INTO t VALUES (1, 'a'); CREATE USER app;
SELECT make_ahm_now(); CREATE KEY ca_key TYPE 'RSA' LENGTH 2048; CREATE CA CERTIFICATE ca SUBJECT '/CN=ca' KEY ca_key;`;

/** The script that sets up each scene from the previous one. */
const scenes = {
  bare: `dpkg -i ${debOf(releases[0])}`,
  installed: "setup --hosts $ALL",
  up: `at create_db -d db -s $ALL && vsql -U dbadmin -c "${things}" &&
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=other -keyout /root/other.key -out /root/other.crt`,
  "one down": "at stop_node -s $C",
  stopped: "at stop_db -d db",
};

describe("the rules of the fake Vertica", function () {
  const lab = labFor(this);
  inOrder(this);
  let host: Host;
  before(async () => {
    host = (await lab.open(3))[0]!;
  });

  it("match the errors that its code raises", () => {
    const raised = new Set([...namesIn(textOf(".py"), "refusal"), "package-running"]);
    deepEqual([...raised].sort(), Object.keys(rules().rule).sort());
  });

  it("each have a scene here, or a test elsewhere that violates them", () => {
    const broken = namesIn(textOf(".test.ts"), "breaks");
    const untried = Object.entries(rules().rule).filter(
      ([name, { scene = "" }]) => !(scene in scenes) && !broken.includes(name),
    );
    deepEqual(untried, []);
  });

  it("cite a listed page if their message is quoted", () => {
    for (const [name, { page, words }] of Object.entries(rules().rule)) {
      ok(["quoted", "own"].includes(words), name);
      if (page || words === "quoted") match(rules().pages[page ?? ""] ?? name, /^https:/);
    }
  });

  for (const [scene, script] of Object.entries(scenes))
    it(`are violated by their examples in the scene "${scene}"`, async () => {
      await host.run(script);
      for (const [name, rule] of Object.entries(rules().rule).filter(([, rule]) => rule.scene === scene))
        breaks(name, await (rule.sql ? host.trySql(rule.sql) : host.try(rule.try!)));
    });

  it("leave the database unchanged when they are violated", async () => {
    await host.run("at start_db -d db");
    equal(await host.sql("SELECT * FROM t; SELECT count(*) FROM nodes WHERE node_state = 'UP'"), "1|a\n3");
  });
});
