import { deepEqual, equal, throws } from "node:assert/strict";
import execa from "execa";
import fc from "fast-check";
import { parseKeyValues, sh } from "../../../provider/guest/shell";

const words = async (command: string) =>
  (await execa("/bin/bash", ["--norc", "-c", command], { stripFinalNewline: false })).stdout.split("\0").slice(0, -1);

describe("shell", () => {
  it("passes any strings through a shell unchanged", () =>
    fc.assert(
      fc.asyncProperty(
        // Arguments cannot contain NUL, and a lone surrogate is not a character.
        fc
          .array(
            fc.oneof(
              fc.string({ unit: "grapheme", maxLength: 20 }),
              fc.string({ unit: fc.constantFrom(..."'\"\\$`!*?~#&;|<>(){}[] \t\n\r-=a"), maxLength: 12 }),
            ),
            { minLength: 1, maxLength: 20 },
          )
          .map((all) => all.map((text) => text.replaceAll("\0", ""))),
        async (all) => deepEqual(await words(sh`printf '%s\\0' ${all}`), all),
      ),
      { numRuns: 60 },
    ));

  it("joins a value with adjacent text into one word", async () =>
    deepEqual(await words(sh`printf '%s\\0' a${"b c"}d ${5}`), ["ab cd", "5"]));

  it("turns an empty string into one word, and an empty list into none", async () => {
    deepEqual(await words(sh`printf '%s\\0' ${""} x`), ["", "x"]);
    equal(sh`echo ${[]}`, "echo ");
  });

  it("leaves plain words unquoted", () =>
    equal(sh`cat ${"/etc/mysql/my.cnf"} ${["a=b", "10%"]}`, "cat /etc/mysql/my.cnf a=b 10%"));

  it("rejects an escape sequence that is invalid in JavaScript", () =>
    throws(() => sh`sed 's/\(a\)/\1/' ${"file"}`, /invalid escape\. Double the backslash in: sed 's/));

  it("splits assignments at the first equals sign, and ignores other lines", () => {
    deepEqual(parseKeyValues("a=1\n  b=x=y \nnoise\nc=\n"), { a: "1", b: "x=y", c: "" });
    deepEqual(parseKeyValues(""), {});
  });
});
