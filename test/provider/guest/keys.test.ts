import { equal, rejects } from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { authorizeSshKey, revokePreviousSshKeys } from "../../../provider/guest/keys";
import type { Guest } from "../../../provider/guest/guest";
import { Box, needsRoot } from "./box";

const [first, second] = ["ssh-ed25519 AAAAfirst cloud", "ssh-ed25519 AAAAsecond"] as const;

describe("keys on a guest", () => {
  let box: Box;
  let home: string;
  let guest: Guest;
  let written: string[];
  before(needsRoot);
  beforeEach(() => {
    box = new Box();
    home = join(box.folder, "home of root");
    mkdirSync(home);
    box.hold("run-1", 60);
    written = [];
    const its = box.guest("run-1");
    // Overrides only root's home directory.
    const inHome = (command: string) => `getent() { echo "root:x:0:0:root:${home}:/bin/bash"; }; ${command}`;
    guest = {
      ...its,
      probe: (command, input) => its.probe(inHome(command), input),
      run: (command, input) => its.run(inHome(command), input),
      write: async (path, content, { mode = "", owner = "" } = {}) => {
        written.push(`${mode} ${owner}`);
        writeFileSync(path, content);
        return true;
      },
    };
  });
  afterEach(() => box?.end());
  const file = () => join(home, ".ssh/authorized_keys");

  it("are added and revoked without affecting other lines, and only once", async () => {
    mkdirSync(join(home, ".ssh"));
    writeFileSync(file(), `# of the cloud\n${first}`);
    await authorizeSshKey(guest, "root", second);
    await authorizeSshKey(guest, "root", second);
    equal(readFileSync(file(), "utf8"), `# of the cloud\n${first}\n${second} pulumi-openstack-datastores\n`);
    equal(written.join(), "600 root:root");
    await revokePreviousSshKeys(guest, "root", [first], second);
    equal(readFileSync(file(), "utf8"), `# of the cloud\n${second} pulumi-openstack-datastores\n`);
    await revokePreviousSshKeys(guest, "root", [first], second);
    equal(written.length, 2);
  });

  it("are written to a new private directory if the user has none", async () => {
    await authorizeSshKey(guest, "root", second);
    equal(readFileSync(file(), "utf8"), `${second} pulumi-openstack-datastores\n`);
    equal(statSync(join(home, ".ssh")).mode & 0o777, 0o700);
  });

  it("are not revoked if the current key is missing", async () => {
    await rejects(revokePreviousSshKeys(guest, "root", [first], second), /cannot remove the previous SSH key/);
    equal(existsSync(file()), false);
  });
});
