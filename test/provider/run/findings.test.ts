import { deepEqual } from "node:assert/strict";
import { hostRequirements as mongoDbRequirements } from "../../../provider/datastores/mongodb/requirements";
import { checkRegionLatency } from "../../../provider/member/preflight/regions";
import { checkProcessor } from "../../../provider/member/preflight/system";
import { mock } from "node:test";
import { hostRequirements } from "../../../provider/datastores/galera/requirements";
import {
  checksForEveryHost,
  checksForNewHosts,
  type PreflightCheck,
  type PreflightHost,
  type Severity,
} from "../../../provider/member/preflight";
import { collectPreflightFindings } from "../../../provider/run/findings";
import type { Guest } from "../../../provider/guest/guest";
import { observeMachine } from "../../../provider/guest/machine";
import { member } from "../../support/cluster";
import { answer, well, type Told } from "../../support/machine";

/** Three hosts. `told` has their differences from a healthy host, and `run` names those that are not new. */
interface Membership {
  told: Record<string, Told>;
  run?: string[];
  newcomer?: Severity;
  configuration?: Record<string, string>;
  volumeSize?: number;
}

const names = ["db-1", "db-2", "db-3"];

async function machines({
  told,
  run = [],
  newcomer = "error",
  configuration = {},
  volumeSize = 10,
}: Membership): Promise<PreflightHost[]> {
  const wanted = hostRequirements({ vendor: "mariadb", configuration });
  return Promise.all(
    names.map(member).map(async (self) => {
      const guest: Guest = {
        name: self.name,
        probe: async (command) => answer(command, self.name, told[self.name]),
        run: async () => "",
        write: async () => true,
        log: () => undefined,
      };
      const others = names
        .map(member)
        .filter(({ name }) => name !== self.name)
        .map((each) => ({ ...each, ports: [4567, 4444] }));
      const status = await observeMachine(guest, { member: self, needs: wanted, others });
      return {
        ...self,
        needs: wanted,
        volumeSize,
        newcomer: run.includes(self.name) ? undefined : newcomer,
        sight: status,
      };
    }),
  );
}

const second = (told: Told, more: Partial<Membership> = {}): Membership => ({ told: { "db-2": told }, ...more });
const all = (told: Told, more: Partial<Membership> = {}): Membership => ({
  told: Object.fromEntries(names.map((name) => [name, told])),
  ...more,
});
/** Returns two running members and a new one with these differences. */
const grown = (told: Told): Membership => ({ told: { "db-3": told }, run: ["db-1", "db-2"] });
const now = Date.UTC(2026, 0, 1);
/** Returns the probe output of a clock that is `seconds` ahead. */
const ahead = (seconds: number): Told => ({ began: String(now / 1000 + seconds), ended: String(now / 1000 + seconds) });

const upgraded = (who: string) =>
  `members should restart only on request, one at a time. Seen: ${who}: unattended-upgrades automatically upgrades MariaDB. Way forward: run \`echo 'Unattended-Upgrade::Package-Blacklist { "mariadb"; "galera"; };' | sudo tee /etc/apt/apt.conf.d/99-datastore\`.`;

const cases: Record<string, [Membership, ...string[]]> = {
  "healthy hosts": [{ told: {} }],
  "hosts that report nothing": [
    all(Object.fromEntries(Object.keys(well).map((key) => [key, undefined])), { newcomer: "warning" }),
  ],
  "a system without apt": [
    second({ apt: "", title: "Rocky Linux 9.4", release: "rocky 9.4" }),
    "error: cannot use a host that lacks apt or systemd. Seen: db-2: Rocky Linux 9.4, without apt. Way forward: recreate the cluster with `image` set to a Debian 12 image.",
  ],
  "a system without systemd": [
    second({ init: "init", title: "Devuan GNU/Linux 5 (daedalus)", release: "devuan 5" }),
    "error: cannot use a host that lacks apt or systemd. Seen: db-2: Devuan GNU/Linux 5 (daedalus), with init as process 1. Way forward: recreate the cluster with `image` set to a Debian 12 image.",
    "error: must run the same OS release on all members, because the release determines the database version. Seen: db-2: Devuan GNU/Linux 5 (daedalus), but db-1 runs Debian GNU/Linux 12 (bookworm). Way forward: make the image name refer to the image that the other members use. Then delete this server with `openstack server delete`, and run `pulumi refresh` and `pulumi up`.",
    "warning: MariaDB has been tested only on Debian 12 on amd64. Seen: db-2: Devuan GNU/Linux 5 (daedalus) on amd64. Way forward: use a Debian 12 image for amd64, or try this image on a disposable cluster first.",
  ],
  "another release of Debian": [
    all({ release: "debian 13", title: "Debian GNU/Linux 13 (trixie)" }),
    "warning: MariaDB has been tested only on Debian 12 on amd64. Seen: db-1, db-2, db-3: Debian GNU/Linux 13 (trixie) on amd64. Way forward: use a Debian 12 image for amd64, or try this image on a disposable cluster first.",
  ],
  "Ubuntu with AppArmor and unattended-upgrades": [
    all({
      release: "ubuntu 24.04",
      title: "Ubuntu 24.04.3 LTS",
      upgrader: "/usr/bin/unattended-upgrade",
      installs: "1",
      reboots: "",
      spared: "",
      profile: "",
      state: "degraded",
      failed: "motd-news.service",
    }),
    "warning: MariaDB has been tested only on Debian 12 on amd64. Seen: db-1, db-2, db-3: Ubuntu 24.04.3 LTS on amd64. Way forward: use a Debian 12 image for amd64, or try this image on a disposable cluster first.",
  ],
  "a failed first boot, with the unit names of newer cloud-init versions": [
    second({ state: "degraded", failed: "cloud-init-main.service cloud-init-network.service" }),
    "warning: a host should boot without failures in its disk, network or cloud-init units. Seen: db-2: cloud-init-main.service, cloud-init-network.service failed. Way forward: find the cause with `systemctl status cloud-init-main.service cloud-init-network.service`.",
  ],
  "another architecture": [
    all({ architecture: "arm64" }),
    "warning: MariaDB has been tested only on Debian 12 on amd64. Seen: db-1, db-2, db-3: Debian GNU/Linux 12 (bookworm) on arm64. Way forward: use a Debian 12 image for amd64, or try this image on a disposable cluster first.",
  ],
  "a new member with a different OS release than the running members": [
    grown({ release: "debian 13", title: "Debian GNU/Linux 13 (trixie)" }),
    "error: must run the same OS release on all members, because the release determines the database version. Seen: db-3: Debian GNU/Linux 13 (trixie), but db-1 runs Debian GNU/Linux 12 (bookworm). Way forward: make the image name refer to the image that the other members use. Then delete this server with `openstack server delete`, and run `pulumi refresh` and `pulumi up`.",
    "warning: MariaDB has been tested only on Debian 12 on amd64. Seen: db-3: Debian GNU/Linux 13 (trixie) on amd64. Way forward: use a Debian 12 image for amd64, or try this image on a disposable cluster first.",
  ],
  "a host that is shutting down": [
    second({ state: "stopping" }),
    "error: cannot use a host that is shutting down or in maintenance mode. Seen: db-2: systemd reports the state stopping. Way forward: wait until it has booted, then run `pulumi up` again.",
  ],
  "failed units, some of which matter": [
    second({ state: "degraded", failed: "apt-daily.service cloud-final.service srv.mount" }),
    "warning: a host should boot without failures in its disk, network or cloud-init units. Seen: db-2: cloud-final.service, srv.mount failed. Way forward: find the cause with `systemctl status cloud-final.service srv.mount`.",
  ],
  "failed units that do not matter": [second({ state: "degraded", failed: "apt-daily.service man-db.service" })],
  "another host name": [
    second({ hostname: "debian" }),
    "warning: a member's host name should match its member name. Seen: db-2: its host name is debian. Way forward: run `sudo hostnamectl set-hostname db-2`.",
  ],
  "a host name with its domain": [second({ hostname: "db-2.novalocal" })],
  "ports that are in use": [
    second({ "listener.3306": "mysqld (pid 812)", "listener.4567": "nc (pid 77)" }),
    "error: cannot use a host on which the ports of MariaDB are already in use. Seen: db-2: port 3306 is used by mysqld (pid 812); port 4567 is used by nc (pid 77). Way forward: stop and disable that program, or give the member a dedicated server.",
  ],
  "a port that a socket unit holds": [second({ "listener.3306": "systemd (pid 1)" })],
  "ports in use on a running member": [
    {
      told: { "db-1": { "listener.3306": "mariadbd (pid 812)", process: "mariadbd (pid 812)" } },
      run: ["db-1", "db-2"],
    },
  ],
  "another vendor's packages": [
    second({ rivals: "mysql-server 8.0.36-1,mysql-server-8.0 8.0.36-1" }),
    "error: must not have another database server on a host that runs MariaDB. Seen: db-2: apt would remove mysql-server 8.0.36-1, mysql-server-8.0 8.0.36-1. Way forward: back up its data, then run `sudo apt-get remove mysql-server mysql-server-8.0`.",
  ],
  "another running database server": [
    second({ process: "mysqld (pid 812)" }),
    "warning: must not have another database server on a host that runs MariaDB. Seen: db-2: mysqld (pid 812) is running. Way forward: move it to another machine.",
  ],
  "a third-party AppArmor profile": [
    second({ profile: "/usr/sbin/mysqld (enforce)" }),
    "warning: MariaDB should not be confined by a security policy that was not written for it. Seen: db-2: AppArmor enforces /usr/sbin/mysqld. Way forward: run `sudo aa-disable /usr/sbin/mysqld`, or make the profile allow reading and writing /var/lib/datastore.",
  ],
  SELinux: [
    second({ selinux: "1" }),
    "warning: MariaDB should not be confined by a security policy that was not written for it. Seen: db-2: SELinux is enforcing. Way forward: run `sudo setenforce 0`, or install a policy that allows access to /var/lib/datastore.",
  ],
  "a buffer pool larger than the memory": [
    second({}, { configuration: { "innodb-buffer-pool-size": "4G" } }),
    "error: must have enough memory for MariaDB. Seen: db-1, db-2, db-3: 1739 of 1967 MiB are free, but 4352 MiB are needed (innodb_buffer_pool_size = 4G and 256 MiB of overhead). Way forward: lower the memory settings in `configuration`, stop other processes that use memory, or recreate the cluster with a larger flavor.",
  ],
  "a buffer pool larger than what is free": [
    second({ MemAvailable: "900000" }, { configuration: { innodb_buffer_pool_size: "1G" } }),
    "warning: must have enough memory for MariaDB. Seen: db-2: 878 of 1967 MiB are free, but 1280 MiB are needed (innodb_buffer_pool_size = 1G and 256 MiB of overhead). Way forward: lower the memory settings in `configuration`, stop other processes that use memory, or recreate the cluster with a larger flavor.",
  ],
  "more open files than the packaged unit allows": [
    second({}, { configuration: { open_files_limit: "1048577" } }),
    "warning: the open file limit should be as high as the database needs. Seen: db-1, db-2, db-3: mariadb.service may open 1048576 files, but needs 1048577 (max_connections, table_open_cache and open_files_limit). Way forward: lower the settings in `configuration`, or run `sudo systemctl edit mariadb.service` and set LimitNOFILE=1048577. Also raise fs.nr_open to at least that value.",
  ],
  "more open files than a unit in the image allows": [
    second({ LoadState: "loaded", LimitNOFILE: "4096" }),
    "warning: the open file limit should be as high as the database needs. Seen: db-2: mariadb.service may open 4096 files, but needs 4161 (max_connections, table_open_cache and open_files_limit). Way forward: lower the settings in `configuration`, or run `sudo systemctl edit mariadb.service` and set LimitNOFILE=4161.",
  ],
  "more open files than the kernel allows": [
    second({ files: "4096" }),
    "warning: the open file limit should be as high as the database needs. Seen: db-2: mariadb.service may open 4096 files, but needs 4161 (max_connections, table_open_cache and open_files_limit). Way forward: lower the settings in `configuration`, or run `sudo systemctl edit mariadb.service` and set LimitNOFILE=4161. Also raise fs.nr_open to at least that value.",
  ],
  "a volume that is read-only": [
    second({ volume: "10737418240 1" }),
    "error: cannot use a read-only data volume. Seen: db-2: its volume is read-only. Way forward: run `openstack volume set --read-write volume-of-db-2-0123456789`, then `openstack server reboot --hard`.",
  ],
  "a volume smaller than requested": [
    second({ volume: "5368709120 0" }),
    "error: cannot use a data volume that is smaller than `volume.size`. Seen: db-2: 5120 MiB instead of 10240 MiB. Way forward: compare `openstack volume show volume-of-db-2-0123456789` with `lsblk` on the guest.",
  ],
  "an encrypted volume, which is smaller by its header": [second({ volume: "10720641024 0" })],
  "a kernel without xfs": [
    second({ xfs: "no" }),
    "error: cannot use a host whose kernel does not support XFS. Seen: db-2: XFS is neither built in nor available as a module. Way forward: recreate the cluster with an image that has the distribution's standard kernel, not a minimal one.",
  ],
  "a new member that the others cannot reach": [
    {
      told: {
        "db-1": { "call.db-3.4567": "silent", "call.db-3.4444": "silent" },
        "db-2": { "call.db-3.4444": "No route to host" },
      },
      run: ["db-1", "db-2"],
    },
    "error: cannot use a host whose ports the other members cannot reach. Seen: db-3: db-1 cannot reach port 4444 (no answer), 4567 (no answer); db-2 cannot reach port 4444 (No route to host). Way forward: allow traffic between the members. Check the security groups of their ports (`openstack port show`) and the guest's firewall (`sudo nft list ruleset`, `sudo ufw status`).",
  ],
  "a connection error that is unrelated to the network": [second({ "call.db-1.4567": "Too many open files" })],
  "a process that holds the apt lock for long": [
    second({ apter: "431 unattended-upgr (pid 812)" }),
    "warning: no process should hold the apt lock for long. Seen: db-2: unattended-upgr (pid 812) holds the lock and has been running for 7 min. Way forward: check whether the process is waiting for input, and answer or stop it. The installation waits up to ten minutes for the lock.",
  ],
  "a process that holds the apt lock briefly": [second({ apter: "20 apt-get (pid 812)" })],
  "a full root file system": [
    second({ space: "204800 /var" }),
    "error: must have 700 MiB free on the root file system. Seen: db-2: 200 MiB free on /var. Way forward: free up space with `sudo apt-get clean` and `sudo journalctl --vacuum-size=100M`. Or recreate the cluster with a flavor that has a larger root disk.",
  ],
  "a full root file system on a running member": [
    { told: { "db-1": { space: "204800 /" } }, run: ["db-1", "db-2"] },
    "warning: must have 500 MiB free on the root file system. Seen: db-1: 200 MiB free on /. Way forward: free up space with `sudo apt-get clean` and `sudo journalctl --vacuum-size=100M`. Or recreate the cluster with a flavor that has a larger root disk.",
  ],
  "a root file system that is read-only": [
    second({ readonly: "/etc /usr" }),
    "error: cannot use a host whose root file system is read-only. Seen: db-2: /etc /usr is read-only. Way forward: find the cause with `findmnt /` and `sudo dmesg`. Images with a read-only root are not supported.",
  ],
  "a clock so far behind that certificates are not yet valid": [
    second(ahead(-3 * 24 * 3600)),
    "error: cannot use a host whose clock is a day or more behind, because its certificate would not be valid yet. Seen: db-2: 3 days behind the local clock. Way forward: run `sudo timedatectl set-ntp true`, or fix the installed time service.",
  ],
  "clocks that differ from the local clock": [
    all(ahead(45.5)),
    "warning: members' clocks should be within 30 s of the local clock. Seen: db-1, db-2, db-3: 45.5 s ahead of the local clock. Way forward: run `sudo timedatectl set-ntp true`, or fix the installed time service. If all members are affected, fix the clock of the machine that runs `pulumi`.",
  ],
  "clocks that differ": [
    second(ahead(4.2)),
    "warning: members' clocks should be within 1 s of each other. Seen: db-2: 4.2 s ahead of db-1. Way forward: run `sudo timedatectl set-ntp true`, or fix the installed time service.",
  ],
  "no time service": [
    second({ NTP: "no", NTPSynchronized: "no" }),
    "warning: a time service should synchronize each member's clock. Seen: db-2: no time service is running. Way forward: run `sudo apt-get install systemd-timesyncd`, or install chrony.",
  ],
  "a time service that reaches no server": [
    second({ NTPSynchronized: "no", uptime: "600" }),
    "warning: a time service should synchronize each member's clock. Seen: db-2: the service is running, but has not reached a time server in 10 min. Way forward: allow traffic to its time servers (UDP port 123), or configure servers that it can reach.",
  ],
  "a time service that was just started": [second({ NTPSynchronized: "no" })],
  "a container, whose host manages time and swap": [
    second({ container: "systemd-nspawn", NTP: undefined, NTPSynchronized: undefined, SwapTotal: "2097152" }),
  ],
  "another time zone": [
    second({ zone: "CEST +0200" }),
    "warning: all members should have the same time zone. Seen: db-2: CEST +0200, but db-1 has UTC +0000. Way forward: run `sudo timedatectl set-timezone Etc/UTC` on all members. A running database picks up the change when it restarts.",
  ],
  "member names that resolve to other addresses": [
    second({ "name.db-1": "203.0.113.7", "name.db-3": "203.0.113.9 198.18.0.13" }),
    "warning: member names should resolve to the members' addresses, or not at all. Seen: db-2: db-1 resolves to 203.0.113.7, but its address is 198.18.0.11. Way forward: fix the DNS records, or give the cluster a different name.",
  ],
  "a member name that does not resolve": [second({ "name.db-1": "" })],
  "a resolver that hangs": [
    all({ resolver: "hangs" }),
    "warning: DNS should respond promptly, even for unknown names. Seen: db-1, db-2, db-3: a lookup took longer than 2 s. Way forward: find the unresponsive name server in `resolvectl dns` or /etc/resolv.conf, and fix or remove it.",
  ],
  "another MTU": [
    second({ mtu: "1500" }),
    "warning: all members should have the same MTU. Seen: db-2: MTU 1500, but db-1 has 1450. Way forward: put the members on networks with the same MTU, or set the MTU on the guests with `sudo ip link set dev … mtu …`.",
  ],
  "a network with a smaller MTU than its members": [
    second({ mtu: "1500", "cut.db-1": "yes", "cut.db-3": "yes" }),
    "warning: the network should carry packets as large as the members' MTU. Seen: db-2: packets of 1500 bytes do not reach db-1, db-3. Way forward: read the network's MTU with `openstack network show -c mtu …`, and set it on the guest with `sudo ip link set dev … mtu …`.",
  ],
  swap: [
    second({ SwapTotal: "2097152" }),
    "warning: the kernel should not swap out database memory while other memory is available. Seen: db-2: 2048 MiB of swap, vm.swappiness = 60. Way forward: run `echo vm.swappiness = 1 | sudo tee /etc/sysctl.d/99-swappiness.conf`, then `sudo sysctl --system`.",
  ],
  "swap with a low swappiness": [second({ SwapTotal: "2097152", swappiness: "1" })],
  "unattended upgrades on new members, which get an exclusion during installation": [
    all({ upgrader: "/usr/bin/unattended-upgrade" }),
  ],
  "unattended upgrades on running members, and on a new one that has the packages": [
    all({ upgrader: "/usr/bin/unattended-upgrade", LoadState: "loaded" }, { run: ["db-1", "db-2"] }),
    `warning: ${upgraded("db-1, db-2")}`,
  ],
  "unattended upgrades on running members, and on a new one without the packages": [
    all({ upgrader: "/usr/bin/unattended-upgrade" }, { run: ["db-1", "db-2"] }),
    `warning: ${upgraded("db-1, db-2")}`,
  ],
  "unattended upgrades on a new member whose image already has the packages": [
    second({ upgrader: "/usr/bin/unattended-upgrade", LoadState: "loaded" }),
  ],
  "unattended upgrades that exclude the database but not its library": [
    all({ upgrader: "/usr/bin/unattended-upgrade", spared: "mariadb-" }, { run: names }),
    `warning: ${upgraded("db-1, db-2, db-3")}`,
  ],
  "unattended upgrades that exclude the database by regular expression": [
    all({ upgrader: "/usr/bin/unattended-upgrade", spared: "^mariadb galera.*" }, { run: names }),
  ],
  "unattended upgrades that exclude everything except the server": [
    all({ upgrader: "/usr/bin/unattended-upgrade", spared: "libmariadb3 mariadb-client galera" }, { run: names }),
    `warning: ${upgraded("db-1, db-2, db-3")}`,
  ],
  "unattended upgrades that exclude the database": [
    all({ upgrader: "/usr/bin/unattended-upgrade", spared: "linux- mariadb galera" }, { run: names }),
  ],
  "unattended reboots": [
    second({ upgrader: "/usr/bin/unattended-upgrade", reboots: "true" }),
    "warning: members should restart only on request, one at a time. Seen: db-2: unattended-upgrades automatically reboots the machine. Way forward: run `echo 'Unattended-Upgrade::Automatic-Reboot \"false\";' | sudo tee /etc/apt/apt.conf.d/99-no-reboot`.",
  ],
  "unattended upgrades and reboots": [
    { told: { "db-1": { upgrader: "/usr/bin/unattended-upgrade", reboots: "true" } }, run: ["db-1"] },
    `warning: ${upgraded("db-1").replace("MariaDB.", "MariaDB and reboots the machine.").replace(/\.$/, "")} and \`echo 'Unattended-Upgrade::Automatic-Reboot "false";' | sudo tee /etc/apt/apt.conf.d/99-no-reboot\`.`,
  ],
  "a host on which installation has begun gets only warnings": [
    second({ begun: "/usr/local/lib/datastores/may-start", space: "204800 /", xfs: "no" }),
    "warning: cannot use a host whose kernel does not support XFS. Seen: db-2: XFS is neither built in nor available as a module. Way forward: recreate the cluster with an image that has the distribution's standard kernel, not a minimal one.",
    "warning: must have 700 MiB free on the root file system. Seen: db-2: 200 MiB free on /. Way forward: free up space with `sudo apt-get clean` and `sudo journalctl --vacuum-size=100M`. Or recreate the cluster with a flavor that has a larger root disk.",
  ],
  "a new server with existing data gets only warnings": [
    second({ space: "204800 /", xfs: "no" }, { newcomer: "warning", run: ["db-1", "db-3"] }),
    "warning: cannot use a host whose kernel does not support XFS. Seen: db-2: XFS is neither built in nor available as a module. Way forward: recreate the cluster with an image that has the distribution's standard kernel, not a minimal one.",
    "warning: must have 700 MiB free on the root file system. Seen: db-2: 200 MiB free on /. Way forward: free up space with `sudo apt-get clean` and `sudo journalctl --vacuum-size=100M`. Or recreate the cluster with a flavor that has a larger root disk.",
  ],
};

describe("preflight findings", () => {
  const used = new Set<PreflightCheck>();
  beforeEach(() => mock.timers.enable({ apis: ["Date"], now }));
  afterEach(() => mock.timers.reset());
  for (const [name, [membership, ...expected]] of Object.entries(cases))
    it(name, async () => {
      const observed = await machines(membership);
      const first = observed.find(({ newcomer: is }) => !is) ?? observed[0];
      for (const demand of [...checksForNewHosts, ...checksForEveryHost])
        if (
          observed.some((each) =>
            demand(
              each,
              observed.filter((other) => other !== each),
              each === first ? undefined : first,
            ),
          )
        )
          used.add(demand);
      deepEqual(
        collectPreflightFindings(observed).map(
          ({ severity, rule, saw, wayForward }) => `${severity}: ${rule}. Seen: ${saw}. Way forward: ${wayForward}.`,
        ),
        expected,
      );
    });

  it("a processor that cannot run MongoDB", async () => {
    const check = async (flags: string) => {
      const [, host] = await machines(second({ flags }));
      return checkProcessor({ ...host!, needs: mongoDbRequirements({ vendor: "mongodb" }, "db-1-1") }, [])?.rule;
    };
    deepEqual(
      [await check("fpu sse2"), await check("fpu avx avx2")],
      ["cannot run MongoDB on a processor without AVX", undefined],
    );
    used.add(checkProcessor);
  });

  it("a slow link between regions, with a smaller MTU", async () => {
    const hosts = await machines({
      told: { "db-1": { "rtt.db-2": "120.4", "rtt.db-3": "130", "cut.db-2": "yes" }, "db-2": { "rtt.db-1": "50" } },
    });
    const found = collectPreflightFindings(
      hosts.map((host) => ({ ...host, region: host.name === "db-1" ? "A" : "B" })),
    );
    deepEqual(
      found.map(({ severity, saw }) => `${severity}: ${saw}`),
      ["warning: db-1: packets of 1450 bytes from A do not reach db-2 in B", "warning: db-1: 120 ms from A to B"],
    );
    used.add(checkRegionLatency);
  });

  it("has a case for every check", () =>
    deepEqual(
      [...checksForNewHosts, ...checksForEveryHost].filter((demand) => !used.has(demand)).map(({ name }) => name),
      [],
    ));
});
