import { deepEqual, equal } from "node:assert/strict";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import execa from "execa";

const root = dirname(__dirname);

describe("the reference", function () {
  this.timeout(120_000);
  const out = mkdtempSync(join(tmpdir(), "datastores-docs-"));
  after(() => rmSync(out, { recursive: true }));

  it("documents every public name, and has no broken link", async () => {
    const { exitCode, all } = await execa("node", [join(root, "node_modules/typedoc/bin/typedoc"), "--out", out], {
      cwd: root,
      reject: false,
      all: true,
    });
    equal(exitCode, 0, all);
  });
});

/** The anchors that GitHub gives a page's headings. */
const anchorsOf = (page: string): string[] =>
  [...readFileSync(page, "utf8").matchAll(/^#+ (.*)$/gm)].map(([, heading = ""]) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N}\s_-]/gu, "")
      .replaceAll(" ", "-"),
  );

describe("the documentation", () => {
  for (const file of [
    "README.md",
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "SECURITY.md",
    "devcloud/README.md",
    "test/README.md",
    "examples/cassandra/README.md",
    "examples/empty-project/README.md",
    "examples/galera/README.md",
    "examples/go/README.md",
    "examples/mongodb/README.md",
    "examples/percona/README.md",
    "examples/production/README.md",
    "examples/python/README.md",
    "examples/redis/README.md",
    "examples/regions/README.md",
    "examples/vertica/README.md",
    "examples/wrapper/README.md",
    "examples/yaml/README.md",
    ...readdirSync(join(root, "docs")).map((name) => `docs/${name}`),
  ])
    it(`${file} links only to files and headings that exist`, () => {
      const links = [...readFileSync(join(root, file), "utf8").matchAll(/\]\((?!https?:)([^)#]*)(?:#([^)]*))?\)/g)];
      deepEqual(
        links
          .filter(([, target = "", anchor]) => {
            const page = target === "" ? join(root, file) : join(root, dirname(file), target);
            return !existsSync(page) || (anchor !== undefined && !anchorsOf(page).includes(anchor));
          })
          .map(([link]) => link),
        [],
      );
    });
});
