import { equal } from "node:assert/strict";
import { matchesMajorVersion } from "../../../provider/member/versions";

describe("a member's version", () => {
  it("is matched against the version of its Debian package", () => {
    for (const [version, debian, is] of [
      ["7.0", "5:7.0.15-1~deb12u5", true],
      ["7.0", "5:7.2.4-1", false],
      ["8.1", "8.1.1+dfsg1-3", true],
      ["10.11", "1:10.11.6-0+deb12u1", true],
      ["10.1", "1:10.11.6-0+deb12u1", false],
      [undefined, "5:8.0.2-3", true],
    ] as const)
      equal(matchesMajorVersion({ version }, debian), is, debian);
  });
});
