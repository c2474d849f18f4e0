import { deepEqual, doesNotMatch, equal, match, ok, rejects } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { newAuthority } from "../../../../provider/security/certificates";
import { clearBootstrapVoteScript } from "../../../../provider/datastores/galera/recovery/promise";
import { handlersByAction } from "../../../../provider/datastores/galera/actions/handlers";
import { transferFlushedShellCondition } from "../../../../provider/guest/guard";
import type { Guest } from "../../../../provider/guest/guest";
import { fast } from "../../../support/clock";
import { cluster, member } from "../../../support/cluster";
import { guests, running, synced, type View } from "./servers";

describe("galera steps", () => {
  describe("an install", () => {
    it("guards the server and disables its unattended upgrades before installing the packages", () =>
      fast(async () => {
        const { three, ran, at } = guests({}, { bare: true, unit: "inactive" });
        await handlersByAction.install(three, member("db-2"));
        // The guard is how an interrupted installation is detected, so everything else must be written before it.
        const places = [
          "systemctl mask",
          "db-2 writes /etc/apt/apt.conf.d/99-datastore",
          "db-2 writes /etc/needrestart/conf.d/99-datastore.conf",
          "db-2 writes /usr/local/lib/datastores/settle",
          "db-2 writes /etc/systemd/system/mariadb.service.d/datastore.conf",
          "systemctl daemon-reload",
          "db-2 writes /usr/local/lib/datastores/may-start",
          "systemd-run",
        ].map(at);
        ok(
          places.every((place, index) => place > (places[index - 1] ?? -1)),
          ran.join("\n"),
        );
      }));

    /** Installs on a fake guest where apt offers the `offered` version and fails to install the `missing` packages. */
    const installed = (
      version: string | undefined,
      { missing = "", journal = "", offered = "1:10.11.19-0+deb12u1\n", ran = [] as string[] } = {},
    ) => {
      const guest: Guest = {
        name: "db-1",
        run: async (command) => {
          ran.push(command);
          return "";
        },
        write: async () => true,
        log: () => undefined,
        probe: async (command) =>
          command.includes("journalctl")
            ? journal
            : command.includes("systemctl show")
              ? ""
              : command.startsWith("for name in")
                ? missing
                : command.includes("apt-cache policy")
                  ? offered
                  : "1:10.11.19-0+deb12u1\n",
      };
      return handlersByAction.install(
        cluster(["db-1"], { version }, async () => guest),
        member("db-1"),
      );
    };

    it("accepts the requested version, or any version if none is requested", async () => {
      await installed(undefined);
      await installed("10.11");
    });

    const refused = (observed: string) => ({
      message:
        `refused: cannot use a major version of the database other than the cluster's \`version\`. Seen: db-1 ${observed} MariaDB 1:10.11.19-0+deb12u1, but 11.4 is required. ` +
        "Way forward: set `packages` to a source that offers that version, or `image` to an image whose sources do. Or set `version` to the version that is offered. For a new cluster, you can also omit `version`.",
    });
    const missing = "mariadb-server\nmariadb-backup\n";
    const journal = "Reading package lists...\nE: Version '1:11.4.*' for 'mariadb-server' was not found\n";

    it("refuses a different version before apt downloads anything", async () => {
      const ran: string[] = [];
      await rejects(installed("11.4", { missing, journal, ran }), refused("is offered"));
      match(
        ran.join("\n"),
        /--download-only \S*mariadb-server=1:11\.4\.\*\S* galera-4 \S*mariadb-backup=1:11\.4\.\*\S* socat xfsprogs/,
      );
    });

    it("is refused if the image has a different version installed", () => rejects(installed("11.4"), refused("has")));

    it("reports apt's error if no source offers any version", () =>
      rejects(installed("11.4", { missing, journal, offered: "" }), {
        message:
          /^could not install mariadb-server, mariadb-backup: E: Version '1:11.4.\*' for 'mariadb-server' was not found/,
      }));

    it("reports apt's error and the remedy if no source offers a package", () =>
      rejects(
        installed(undefined, {
          missing: "galera-4\nsocat\n",
          journal:
            "Reading package lists...\nW: Failed to fetch http://deb.debian.org/debian/dists/bookworm/InRelease\nBuilding dependency tree...\nE: Unable to locate package galera-4\n",
        }),
        {
          message:
            "could not install galera-4, socat: W: Failed to fetch http://deb.debian.org/debian/dists/bookworm/InRelease | E: Unable to locate package galera-4. " +
            "Way forward: make sure that db-1 can reach a package source that has them (check there with `sudo apt-get update && apt-cache policy galera-4 socat`), then run `pulumi up` again",
        },
      ));

    it("does not blame the package sources for other failures", () =>
      rejects(
        installed(undefined, {
          missing: "galera-4\n",
          journal: "E: You don't have enough free space in /var/cache/apt/archives/.\n",
        }),
        {
          message:
            "could not install galera-4: E: You don't have enough free space in /var/cache/apt/archives/.. " +
            "Way forward: find the cause on db-1 with `sudo journalctl -u datastores-install` and `df -h`, and fix it, then run `pulumi up` again",
        },
      ));
  });

  describe("a configure", () => {
    const configured = async (views: Record<string, View>, more = {}) => {
      const { three, ...rest } = guests(views, more);
      const authority = await newAuthority("db");
      return { done: () => handlersByAction.configure({ ...three, authority }, member("db-2")), ...rest };
    };

    it("reloads the certificates of a running server before writing the options file", () =>
      fast(async () => {
        const { done, ran, at } = await configured(running("db-1", "db-2", "db-3"));
        await done();
        const written = ["server.key", "server.pem", "ca.pem", "/etc/hosts", "mariadb --batch"].map(at);
        ok(
          written.every((place) => place >= 0 && place < at("99-datastore.cnf")),
          ran.join("\n"),
        );
      }));

    it("sends no statements to a server that is down", () =>
      fast(async () => {
        const { done, at } = await configured({});
        await done();
        deepEqual([at("mariadb --batch"), at("99-datastore.cnf") >= 0], [-1, true]);
      }));

    it("does not write the options file if a running server fails to reload the certificates", () =>
      fast(async () => {
        const { done, at } = await configured(running("db-1", "db-2", "db-3"), { deaf: true });
        await rejects(done(), /Too many connections/);
        equal(at("99-datastore.cnf"), -1);
      }));
  });

  describe("a join", () => {
    it("passes its gate while another member is still in a transfer that an interrupted run started", () =>
      fast(async () => {
        const { three } = guests({ "db-1": synced(3), "db-2": synced(3) });
        await handlersByAction.join(three, member("db-2"));
      }));

    it("proceeds if the only other running member is a donor", () =>
      fast(async () => {
        const views: Record<string, View> = { "db-1": { state: "Donor/Desynced", size: 2 }, "db-2": synced(2) };
        const { three, ran } = guests(views);
        const joined = handlersByAction.join(three, member("db-2"));
        setTimeout(() => {
          views["db-1"] = synced(2);
        }, 300);
        await joined;
        match(ran.join("\n"), /systemctl start --no-block mariadb/);
      }));

    it("proceeds if only leaving members are running", () =>
      fast(async () => {
        const { three, ran } = guests(running("db-2", "db-3"), { leaving: ["db-3"] });
        await handlersByAction.join(three, member("db-2"));
        match(
          ran.join("\n"),
          /MYSQLD_OPTS=--wsrep-sst-donor=db-3, --wsrep-cluster-address=gcomm:\/\/198\.18\.0\.13'\n/,
        );
      }));

    it("is refused if no cluster is running, because it could start a new one", () =>
      fast(async () => {
        const { three, ran } = guests({ "db-1": synced(1, { primary: false }) });
        await rejects(handlersByAction.join(three, member("db-2")), {
          name: "Refused",
          message: /cannot add a member to a cluster that is not running/,
        });
        deepEqual(ran, []);
      }));

    it("clears the member's `left` marker before starting it", () =>
      fast(async () => {
        const { three, at } = guests(running("db-1", "db-2", "db-3"), {
          marks: { "db-2": { hasHadData: true, left: true } },
        });
        await handlersByAction.join(three, member("db-2"));
        const marked = at('db-2 marked {"hasHadData":true,"left":false}');
        ok(marked >= 0 && marked < at("systemctl start --no-block mariadb"));
      }));

    it("is refused if the member turns out to have newer writes than the running cluster", () =>
      fast(async () => {
        const held = (seqno: number) =>
          guests(running("db-1", "db-3"), { files: `tablespace=yes\nuuid=A\nseqno=${seqno}\n` });
        const { three, ran } = held(51);
        await rejects(handlersByAction.join(three, member("db-2")), {
          name: "Refused",
          message: /cannot join a member that has newer writes.*the cluster was bootstrapped without db-2/s,
        });
        deepEqual(ran, []);
        const older = held(50);
        const joined = handlersByAction.join(older.three, member("db-2"));
        joined.catch(() => undefined);
        while (older.at("systemctl start --no-block mariadb") < 0) await sleep(10);
      }));

    it("keeps an evicted member's data before the full state transfer, because it may be the only copy of some rows", () =>
      fast(async () => {
        const { three, ran, at } = guests(
          { ...running("db-1", "db-3"), "db-2": synced(0, { state: "Inconsistent", primary: false }) },
          { marks: { "db-2": { hasHadData: true, left: false } } },
        );
        await handlersByAction.stop(three, member("db-2"));
        const joined = handlersByAction.join(three, member("db-2"));
        joined.catch(() => undefined);
        while (at("systemctl start --no-block mariadb") < 0) await sleep(10);
        const places = [
          "db-2 runs touch /var/lib/datastore/mysql/differs-from-others; sync -f",
          "systemctl stop --no-block mariadb",
          "mv -T /var/lib/datastore/mysql /var/lib/datastore/mysql.differs-",
          "db-2 says the data that db-2 had when it was evicted as inconsistent",
          "systemctl start --no-block mariadb",
        ].map(at);
        ok(
          places.every((place, index) => place > (places[index - 1] ?? -1)),
          ran.join("\n"),
        );
      }));

    it("removes the Galera state after a power loss during a transfer, to force a full state transfer", () =>
      fast(async () => {
        const { three, ran } = guests(running("db-1", "db-2", "db-3"));
        await handlersByAction.join(three, member("db-2"));
        const begun = ran.find((line) => line.includes("systemctl start"))!;
        ok(
          begun.includes(
            `inactive|failed) ${transferFlushedShellCondition("/var/lib/datastore/mysql/ibdata1", "/var/lib/datastore")} || rm -f /var/lib/datastore/mysql/grastate.dat;; esac\n`,
          ),
          begun,
        );
      }));

    for (const [what, unreadable, done] of [
      [
        "clears hasHadData, then moves an interrupted transfer's data aside if MariaDB cannot open it",
        true,
        [
          "db-2 tells its position",
          'db-2 marked {"hasHadData":false,"left":false}',
          "db-2 runs mv -T /var/lib/datastore/mysql /var/lib/datastore/mysql.cut-",
          "db-2 says a power loss interrupted a state transfer to db-2",
          "db-2 runs mkdir",
        ],
      ],
      [
        "leaves an interrupted transfer's data if MariaDB can open it",
        false,
        ["db-2 tells its position", "db-2 runs mkdir"],
      ],
    ] as const)
      it(what, () =>
        fast(async () => {
          const { three, ran } = guests(
            { ...running("db-1", "db-3") },
            { files: "cut\n", unreadable, marks: { "db-2": { hasHadData: true, left: false } } },
          );
          const joined = handlersByAction.join(three, member("db-2"));
          joined.catch(() => undefined);
          while (!ran.some((line) => line.includes("systemctl start"))) await sleep(10);
          deepEqual(
            ran.filter((line) => line.startsWith("db-2")).map((line) => done.find((begin) => line.startsWith(begin))),
            done,
          );
        }),
      );

    it("sets hasHadData again once the data has arrived", () =>
      fast(async () => {
        const views = running("db-1", "db-3");
        const { three, ran, at } = guests(views, {
          files: "cut\n",
          unreadable: true,
          marks: { "db-2": { hasHadData: true, left: false } },
        });
        const joined = handlersByAction.join(three, member("db-2"));
        while (at("systemctl start") < 0) await sleep(10);
        Object.assign(views, running("db-1", "db-2", "db-3"));
        await joined;
        const [settled, ...rest] = ran.slice(at("systemctl start") + 1);
        match(settled!, /^db-2 runs .*CHECK TABLE .*sync -f \/var\/lib\/datastore\/mysql$/s);
        deepEqual(rest, [
          'db-2 marked {"hasHadData":true,"left":false}',
          "db-2 runs systemctl unset-environment MYSQLD_OPTS",
        ]);
      }));

    it("writes no marker for a member that did not leave", () =>
      fast(async () => {
        const { three, at } = guests(running("db-1", "db-2", "db-3"), {
          marks: { "db-2": { hasHadData: true, left: false } },
        });
        await handlersByAction.join(three, member("db-2"));
        equal(at("marked"), -1);
      }));

    for (const [what, written, donors] of [
      ["does not use the member with the most writes as a donor", { "db-1": 5, "db-2": 900, "db-3": 7 }, "db-1,db-3,"],
      ["prefers the member with the fewest writes as the donor", { "db-1": 900, "db-2": 8, "db-3": 7 }, "db-3,db-2,"],
    ] as const)
      it(what, () =>
        fast(async () => {
          const { three, ran } = guests({
            ...Object.fromEntries(
              Object.entries(written).map(([name, bytes]) => [name, synced(4, { written: bytes })]),
            ),
            "db-4": synced(4),
          });
          await handlersByAction.join(
            { ...three, spec: { ...three.spec, members: [...three.spec.members, member("db-4")] } },
            member("db-4"),
          );
          match(
            ran.join("\n"),
            new RegExp(
              `db-4 runs [^]*systemctl set-environment 'MYSQLD_OPTS=--wsrep-sst-donor=${donors} --wsrep-cluster-address=gcomm://198.18.0.11,198.18.0.12,198.18.0.13'\n[^]*systemctl start --no-block mariadb`,
            ),
          );
          equal(ran.at(-1), "db-4 runs systemctl unset-environment MYSQLD_OPTS");
        }),
      );
  });

  describe("a join of terabytes", () => {
    const hour = 3600 * 1000;
    /** Simulates I/O on the joiner's volume at 1 Gbit/s for the given number of hours. */
    const during = (hours: number) => {
      const began = Date.now();
      return () => `0 0 0 0 0 0 ${Math.min(Date.now() - began, hours * hour) * 250} 0\n`;
    };

    it("does not time out while data is arriving", () =>
      fast(async () => {
        const views: Record<string, View | undefined> = running("db-1", "db-3");
        const { three } = guests(views, { traffic: during(6), unit: "ActiveState=activating" });
        const joined = handlersByAction.join(three, member("db-2"));
        const began = Date.now();
        joined.catch(() => undefined);
        while (Date.now() - began < 6 * hour) await sleep(60_000);
        Object.assign(views, running("db-1", "db-2", "db-3"));
        await joined;
      })).timeout(60_000);

    it("times out after 30 minutes without progress, and reports the amount of I/O and the blocking write", () =>
      fast(async () => {
        const { three } = guests(running("db-1", "db-3"), {
          traffic: during(1),
          unit: "ActiveState=activating",
          busy: { "db-3": "2000\t0\tupdate shop.big set b = 'very secret'\n" },
        });
        await rejects(handlersByAction.join(three, member("db-2")), {
          name: "TimedOut",
          message:
            /^waited 5[34]\d\d s for .*; last seen: db-1 .*; db-2 is not responding yet; db-3 has been applying `update shop\.big` for 2000 s, .*, 439\d\d\d MiB of disk I\/O, .*with no progress for 1800 s$/,
        });
      })).timeout(60_000);
  });

  it("raises the donors' open file limit before a join, and reports a donor's error if the join fails", () =>
    fast(async () => {
      const { three, ran, at } = guests(running("db-1", "db-3"), {
        unit: "ActiveState=failed\nResult=exit-code",
        given: "InnoDB: Error number 24 means 'Too many open files'\n",
      });
      await rejects(
        handlersByAction.join(three, member("db-2")),
        /MariaDB failed to start on db-2: .*\. The donor db-1 logged: InnoDB: Error number 24 means 'Too many open files'\. Way forward: change `restartTrigger`/,
      );
      for (const donor of ["db-1", "db-3"])
        ok(
          ran.findIndex((line) => line.startsWith(`${donor} runs pid=`) && line.includes("prlimit")) <
            at("systemctl start"),
        );
    }));

  describe("a donor", () => {
    const named =
      (running: Record<string, View>, joining = "db-2") =>
      async () => {
        const { three, ran } = guests({ ...running, [joining]: undefined });
        handlersByAction
          .join(
            { ...three, spec: { ...three.spec, members: [...Object.keys(running), joining].map(member) } },
            member(joining),
          )
          .catch(() => undefined);
        while (!ran.some((line) => line.includes("systemctl start"))) await sleep(10);
        return /--wsrep-sst-donor=(\S+)/.exec(ran.join("\n"))![1];
      };

    it("is not chosen if its name is a prefix of another member's, because Galera would match either", () =>
      fast(async () => {
        equal(
          await named({
            "db-1": synced(3, { written: 1 }),
            "db-10": synced(3, { written: 9 }),
            "db-3": synced(3, { written: 5 }),
          })(),
          "db-3,",
        );
        equal(await named({ "db-1": synced(2), "db-10": synced(2) })(), "db-10,");
      }));
    it("is not chosen if its name is a prefix of the joiner's, because Galera would match the joiner", () =>
      fast(async () =>
        equal(
          await named({ "db-1": synced(2, { written: 1 }), "db-3": synced(2, { written: 5 }) }, "db-10")(),
          "db-3,",
        ),
      ));
  });

  describe("a bootstrap or recovery", () => {
    const closesPromise = (line: string) => line.endsWith(clearBootstrapVoteScript);
    const exceptPromises = (ran: string[]) => ran.filter((line) => !closesPromise(line));

    it("first closes the promises of the recovery agents on all members, also on one that is to leave", () =>
      fast(async () => {
        const views: Record<string, View | undefined> = {};
        const { three, ran } = guests(views, { leaving: ["db-3"] });
        setTimeout(() => (views["db-2"] = synced(1)), 200);
        await handlersByAction.recover(three, member("db-2"));
        deepEqual(
          ran.map((line) => (closesPromise(line) ? line.split(" ")[0] : "start")),
          ["db-1", "db-2", "db-3", "start"],
        );
      }));

    for (const step of ["bootstrap", "recover"] as const) {
      it(`is refused when a server runs on any member: ${step}`, () =>
        fast(async () => {
          const { three, ran } = guests({ "db-3": { state: "Initialized", size: 0, primary: false } });
          await rejects(handlersByAction[step](three, member("db-1")), {
            name: "Refused",
            message: /MariaDB on db-3 is active/,
          });
          deepEqual(ran, []);
        }));

      it(`is refused when a server runs on a member that is to leave: ${step}`, () =>
        fast(async () => {
          const { three, ran } = guests(
            { "db-3": { state: "Initialized", size: 0, primary: false } },
            { leaving: ["db-3"] },
          );
          await rejects(handlersByAction[step](three, member("db-1")), {
            name: "Refused",
            message: /MariaDB on db-3 is active/,
          });
          deepEqual(ran, []);
        }));
    }

    it("is refused when another member has started while the tables were upgraded", () =>
      fast(async () => {
        const views: Record<string, View | undefined> = {};
        const { three, ran } = guests(views, { upgrade: "due" });
        const guest = async (name: string) => {
          const each = await three.guest(name);
          const run = (command: string) => {
            if (command.includes("--unit=datastores-upgrade"))
              views["db-3"] = { state: "Initialized", size: 0, primary: false };
            return each.run(command);
          };
          return { ...each, run };
        };
        await rejects(handlersByAction.recover({ ...three, guest }, member("db-1")), {
          name: "Refused",
          message: /cannot bootstrap a cluster while a member is up.*MariaDB on db-3 is active/,
        });
        equal(exceptPromises(ran).length, 1);
      }));

    it("starts only from existing data", () =>
      fast(async () => {
        const views: Record<string, View | undefined> = {};
        const { three, ran } = guests(views);
        const recovered = handlersByAction.recover(three, member("db-2"));
        setTimeout(() => {
          views["db-2"] = synced(1);
        }, 200);
        await recovered;
        equal(exceptPromises(ran).length, 1);
        match(
          ran.at(-1)!,
          /^db-2 runs \n\[ -s \/var\/lib\/datastore\/mysql\/ibdata1 \] \|\| .*exit 1[^]*s\/\^safe_to_bootstrap: 0\/safe_to_bootstrap: 1\/[^]*galera_new_cluster/,
        );
        doesNotMatch(ran.at(-1)!, /mariadb-install-db|rm -rf/);
      }));

    it("records a forced recovery before starting, first marking the abandoned members so that they do not start at boot", () =>
      fast(async () => {
        const over = { "db-1": "A:95", "db-3": "vanished" };
        const views: Record<string, View | undefined> = {};
        const { three, ran } = guests(views, {
          leaving: ["db-3"],
          marks: {
            "db-1": { hasHadData: true, left: false },
            "db-2": { hasHadData: true, left: true },
            "db-3": { hasHadData: true, left: false },
          },
        });
        const recovered = handlersByAction.recover(three, member("db-2"), {
          do: "recover",
          on: ["db-2"],
          argument: JSON.stringify(over),
        });
        setTimeout(() => {
          views["db-2"] = synced(1);
        }, 200);
        await recovered;
        deepEqual(exceptPromises(ran).slice(0, -1), [
          'db-1 marked {"hasHadData":true,"left":true}',
          'db-3 marked {"hasHadData":true,"left":true}',
          `db-2 marked ${JSON.stringify({ hasHadData: true, left: false, chosenOver: over })}`,
        ]);
        match(ran.at(-1)!, /^db-2 runs [^]*galera_new_cluster/);
      }));

    it("writes nothing to an unmounted volume, because no server starts from it", () =>
      fast(async () => {
        const views: Record<string, View | undefined> = {};
        const { three, ran } = guests(views, {
          disk: `TYPE=xfs\nUUID=c0ffee\nmounted=no\nfiles=2\nmarker=${JSON.stringify({ project: "shop", stack: "test", cluster: "db", member: "db-1", hasHadData: true, left: false })}\n---\n`,
        });
        const recovered = handlersByAction.recover(three, member("db-2"), {
          do: "recover",
          on: ["db-2"],
          argument: '{"db-1":"A:95"}',
        });
        setTimeout(() => {
          views["db-2"] = synced(1);
        }, 200);
        await recovered;
        deepEqual(
          exceptPromises(ran).filter((line) => line.startsWith("db-1")),
          [],
        );
      }));
  });

  describe("a clean", () => {
    for (const [what, kept] of [
      [undefined, "left"],
      ["given-up", "given-up"],
    ] as const)
      it(`keeps the old data on the volume: ${kept}`, () =>
        fast(async () => {
          const { three, ran } = guests({}, { marks: { "db-2": { hasHadData: true, left: true } } });
          await handlersByAction.clean(three, member("db-2"), { do: "clean", on: ["db-2"], argument: what });
          deepEqual(
            [ran.length, ran[0], ran[2]],
            [4, 'db-2 marked {"hasHadData":false,"left":true}', 'db-2 marked {"hasHadData":false,"left":false}'],
          );
          match(
            ran[3]!,
            new RegExp(
              `^db-2 says the data that db-2 had when .* is kept in /var/lib/datastore/mysql\\.${kept}-\\d{14}$`,
            ),
          );
          match(
            ran[1]!,
            new RegExp(
              `^db-2 runs \\[ ! -e /var/lib/datastore/mysql \\] \\|\\| \\{ mv -T /var/lib/datastore/mysql /var/lib/datastore/mysql\\.${kept}-\\d{14}; echo moved; \\}$`,
            ),
          );
        }));
  });

  describe("a verification", () => {
    it("waits until the cluster has exactly the desired members", () =>
      fast(async () => {
        const views: Record<string, View> = { "db-1": synced(3), "db-2": synced(3), "db-3": synced(3) };
        const { three, ran } = guests(views, { leaving: ["db-3"] });
        const verified = handlersByAction.verify(three, member("db-1"));
        await sleep(700);
        deepEqual(ran, []);
        Object.assign(views, { "db-1": synced(2), "db-2": synced(2) });
        await verified;
        equal(ran.at(-1), 'db-1 marked {"hasHadData":true,"left":false}');
      }));

    it("accepts a running server, however often it has restarted", () =>
      fast(async () => {
        const { three } = guests(running("db-1", "db-2", "db-3"), {
          unit: "ActiveState=active\nResult=success\nNRestarts=4",
        });
        await handlersByAction.verify(three, member("db-1"));
      }));

    it("fails immediately if the server is in a restart loop", () =>
      fast(async () => {
        const { three } = guests({}, { unit: "ActiveState=activating\nResult=exit-code\nNRestarts=2" });
        await rejects(handlersByAction.verify(three, member("db-1")), /MariaDB failed to start on db-1/);
      }));

    it("fails immediately with the journal's message if the unit has failed", () =>
      fast(async () => {
        const { three } = guests({}, { unit: "ActiveState=failed\nResult=exit-code\nNRestarts=0" });
        await rejects(handlersByAction.verify(three, member("db-1")), {
          message: "MariaDB failed to start on db-1: not started: /var/lib/datastore is not the data volume",
        });
      }));

    it("explains how to copy the data from other members if the server cannot open its own", () =>
      fast(async () => {
        const journal = "[ERROR] Plugin 'InnoDB' registration as a STORAGE ENGINE failed.\n";
        const { three } = guests({}, { unit: "ActiveState=failed\nResult=exit-code\nNRestarts=0", journal });
        await rejects(
          handlersByAction.verify(three, member("db-1")),
          /set-aside db-1`, which keeps the old data on the volume, then `pulumi refresh` and `pulumi up`/,
        );
      }));

    it("reports a full volume if the unit has failed, because the server may not log it", () =>
      fast(async () => {
        const { three } = guests(
          {},
          { unit: "ActiveState=failed\nResult=exit-code\nNRestarts=0", df: "1063256064 1063256064\n" },
        );
        await rejects(handlersByAction.verify(three, member("db-1")), {
          message:
            "MariaDB failed to start on db-1: not started: /var/lib/datastore is not the data volume. Its volume is full: 1014 of 1014 MiB. " +
            "Way forward: find large files with `sudo du -xh --max-depth=2 /var/lib/datastore`. Free some space, then run `pulumi up` again",
        });
      }));
  });
});
