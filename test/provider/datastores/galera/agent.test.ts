import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import execa from "execa";
import {
  recoveryAgentFolder,
  enableAutomaticRecovery,
  disableAutoRecoveryOnMemberChange,
  printRecoveryStatusScript,
} from "../../../../provider/datastores/galera/recovery/agent";
import { renderOptionsFile } from "../../../../provider/datastores/galera/settings/configuration";
import { pauseAutomaticRecovery } from "../../../../provider/datastores/galera/recovery/pause";
import { cancelOngoingAutoRecovery } from "../../../../provider/datastores/galera/recovery/promise";
import { vendors } from "../../../../provider/datastores/galera/vendors/vendor";
import { toGaleraGuest, type GaleraGuest } from "../../../../provider/datastores/galera/guest";
import type { Guest } from "../../../../provider/guest/guest";
import { sh } from "../../../../provider/guest/shell";
import { cluster, member } from "../../../support/cluster";
import { needsRoot } from "../../guest/box";
import { marker, uuid } from "./look";

const data = "/var/lib/datastore/mysql";
const self = member("db-2");

/**
 * A fake systemctl that logs its arguments to /run/systemctl.log and reads the database unit's state from /run/unit.
 */
const systemctl = `#!/bin/bash
case "$1 \${*: -1}" in
show*) cat /run/unit;;
is-*datastores-recovery) [ -e /run/agent ];;
is-*) exit 3;;
"start datastores-recovery") [ ! -e /run/port-in-use ] && touch /run/agent;;
*) echo "$*" >>/run/systemctl.log;;
esac
`;

/** A member on this machine with its own /etc, /run, /usr/local and /var/lib, and without systemd or a database. */
function guestIn(folder: string): Guest {
  for (const each of ["etc", "work", "run", "local", "lib", "bin"]) mkdirSync(join(folder, each));
  const enter = `mount -t overlay overlay -o lowerdir=/etc,upperdir=$0/etc,workdir=$0/work /etc
mount --bind $0/run /run; mount --bind $0/lib /var/lib; mount --bind $0/local /usr/local
PATH=/usr/local/bin:/usr/sbin:/usr/bin:$PATH exec bash -euo pipefail -c "$1"`;
  const run = async (command: string, input = "") => {
    const args = ["--mount", "--propagation", "private", "bash", "-ec", enter, folder, command];
    const options = input === "" ? { stdin: "ignore" as const } : { input };
    return (await execa("unshare", args, { ...options, stripFinalNewline: false })).stdout;
  };
  const write: Guest["write"] = async (path, text, { mode = "0644" } = {}) =>
    (await run(sh`mkdir -p "$(dirname ${path})"; cat >${path}; chmod ${mode} ${path}`, text)) === "";
  return { name: self.name, probe: run, run, write, log: () => undefined };
}

for (const vendor of Object.values(vendors))
  describe(`the recovery agent on a member with ${vendor.title}`, function () {
    this.timeout(120_000);
    before(needsRoot);
    let folder: string;
    let guest: GaleraGuest;
    const wanted = (count: number) =>
      cluster(["db-1", "db-2", "db-3", "db-4"].slice(0, count), { vendor: vendor.name }, async () => guest);
    const three = wanted(3);
    const isOff = async () =>
      (await guest.probe(printRecoveryStatusScript(guest, three.spec, self))) === "recovery=off\n";
    const script = (words: string) => guest.run(`${recoveryAgentFolder}/member ${words}`);
    const unitIs = (state: string, more = "") =>
      guest.write("/run/unit", `ActiveState=${state}\nUnitFileState=enabled\n${more}`);
    const report = async (before = ":") => {
      const program = 'import agent, json; print(json.dumps(agent.Agent("db-2").look()))';
      const command = sh`cd ${recoveryAgentFolder}; python3 -B -c ${program}`;
      return JSON.parse(await guest.probe(`${before}; ${command}`)) as Record<string, unknown>;
    };

    beforeEach(async () => {
      folder = mkdtempSync(join(tmpdir(), "agent-"));
      guest = toGaleraGuest(guestIn(folder), vendor);
      await guest.write("/usr/local/bin/systemctl", systemctl, { mode: "0755" });
      await guest.write(vendor.optionsFile, renderOptionsFile(three.spec, self, three.authority));
      await guest.run(`mkdir -p ${data} /usr/local/lib/datastores /etc/systemd/system
for each in /usr/local/lib/datastores/may-start /usr/local/bin/{pgrep,ss,journalctl,${vendor.client}}; do ln -s /bin/true $each; done
cd ${data}; echo '${marker({ hasHadData: true })}' >../.datastore.json
touch ibdata1; echo saved >gvwstate.dat; stat -c %i:%.9W ibdata1 >../.transferred
printf 'uuid:    ${uuid}\\nseqno:   42\\nsafe_to_bootstrap: 0\\n' >grastate.dat`);
      await unitIs("failed");
    });
    afterEach(() => rmSync(folder, { recursive: true }));

    it("is installed without touching the database's unit, and then reports the member's data", async () => {
      equal(await isOff(), true);
      await enableAutomaticRecovery(guest, three.spec, self);
      equal(await isOff(), false);
      equal(await guest.probe(`grep -c -w ${vendor.unit} /run/systemctl.log || true`), "0\n");
      const { server, off, unfit, data: found, hasView } = await report();
      deepEqual(
        [server, off, unfit, found, hasView],
        ["down", null, null, { condition: "whole", uuid, seqno: 42, safeToBootstrap: false }, true],
      );
    });

    if (vendor.name === "percona") return;

    it("fails the run if it cannot start, and is installed by the next run once the cause is fixed", async () => {
      await guest.run("touch /run/port-in-use");
      await rejects(
        enableAutomaticRecovery(guest, three.spec, self),
        /cannot start the recovery agent on db-2.*port 4570/s,
      );
      await guest.run("rm /run/port-in-use");
      await enableAutomaticRecovery(guest, three.spec, self);
      equal(await isOff(), false);
    });

    it("is off during maintenance and after a membership change, even a reverted one", async () => {
      await enableAutomaticRecovery(guest, three.spec, self);
      await disableAutoRecoveryOnMemberChange(guest, three.spec, self);
      equal(await isOff(), false);
      await pauseAutomaticRecovery(three, self);
      equal(await isOff(), true);
      match(String((await report()).off), /maintenance/);
      await disableAutoRecoveryOnMemberChange(guest, wanted(4).spec, self);
      await disableAutoRecoveryOnMemberChange(guest, three.spec, self);
      match(String((await report()).unfit), /change of membership is unfinished/);
      await enableAutomaticRecovery(guest, three.spec, self);
      const { off, unfit } = await report();
      deepEqual([off, unfit, await isOff()], [null, null, false]);
    });

    it("distinguishes a waiting server from one busy with its data, and respects a manual stop and the start guard", async () => {
      await enableAutomaticRecovery(guest, three.spec, self);
      await unitIs("activating", "NRestarts=0\n");
      equal((await report()).server, "busy");
      await unitIs("activating", "NRestarts=1\n");
      equal((await report()).server, "waiting");
      // Galera rewrites its saved view at every start, also one that finds no primary component.
      await guest.run(`echo again >${data}/gvwstate.dat`);
      equal((await report()).server, "waiting");
      equal((await report(`exec 5<${data}/ibdata1; echo MainPID=$$ >>/run/unit`)).server, "busy");
      await unitIs("inactive");
      await guest.run("ln -sf /bin/false /usr/local/lib/datastores/may-start");
      const { server, unfit } = await report();
      equal(server, "stopped");
      match(String(unfit), /start guard refuses/);
    });

    it("keeps the server from starting under a promise, which a run closes together with the saved view", async () => {
      await enableAutomaticRecovery(guest, three.spec, self);
      await script("promise 7 db-1");
      await rejects(script("may-start"), /not started: this member promised round 7 of a recovery to db-1/);
      deepEqual((await report()).promise, { round: 7, candidate: "db-1", open: true });
      await cancelOngoingAutoRecovery(three);
      await script("may-start");
      const { promise, hasView } = await report();
      deepEqual([promise, hasView], [{ round: 7, candidate: "db-1", open: false }, false]);
    });
  });
