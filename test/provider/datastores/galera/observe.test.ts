import { deepEqual, equal, match, ok } from "node:assert/strict";
import { galera } from "../../../../provider/datastores/galera";
import { sha256 } from "../../../../provider/datastores/galera/settings/configuration";
import {
  grastate,
  probe,
  lookLong,
  marker,
  nil,
  prepared,
  self,
  status,
  uuid,
  volume,
  way,
  type Answers,
} from "./look";
import { predictionsOf } from "../../../support/predictions";

const sum = sha256(JSON.stringify(["shop", "test", "db", self.name, self.volume]));
/** The UUID of the file system that the package creates on this member's volume. */
const ourUuid = `${sum.slice(0, 8)}-${sum.slice(8, 12)}-5${sum.slice(13, 16)}-8${sum.slice(17, 20)}-${sum.slice(20, 32)}`;

describe("galera observe", () => {
  it("reports a new server as a preview assumes it", async () => {
    deepEqual(
      (await probe({ disk: "disk=blank\n", version: "", missing: "mariadb-server\n", text: "", authority: "" })).sight,
      galera.model.newServer,
    );
  });

  it("counts a volume as mounted only once it is marked, so that an interrupted mount is repeated", async () => {
    const { sight } = await probe({ disk: `TYPE=xfs\nUUID=${ourUuid}\nmounted=yes\nfiles=0\n---\n` });
    deepEqual(sight, { is: "down", data: { is: "none" }, ...prepared, mounted: false, hasHadData: false });
  });

  it("reports a running member's own view", async () => {
    const { sight } = await probe({
      unit: "active",
      wsrep: status({ cluster_size: 2, local_state_comment: "Donor/Desynced" }),
      disk: volume({ hasHadData: true }),
    });
    deepEqual(sight, {
      is: "up",
      primary: true,
      state: "Donor/Desynced",
      size: 2,
      uuid,
      secured: true,
      current: true,
      committed: 41,
      written: 7,
      ...prepared,
      hasHadData: true,
    });
  });

  it("reports a healthy member as a preview assumes it, except for its state UUID", async () => {
    const { sight } = await probe({ unit: "active", wsrep: status(), disk: volume({ hasHadData: true }) });
    deepEqual(
      { ...predictionsOf(galera.model).toStored({ "db-2": sight })["db-2"], uuid: "known" },
      { ...predictionsOf(galera.model).assume(["db-1", "db-2", "db-3"], {})["db-2"], version: "10.11" },
    );
  });

  it("reports the versions of the data and the system tables, and packages that are not held", async () => {
    const { sight } = await probe({
      disk: volume({ hasHadData: true }).replace("\nfiles", "\nwrittenBy=11.8\nfiles"),
      files: `${grastate(uuid, 95)}tables=10.11.19-MariaDB\n`,
      unheld: "mariadb-server",
    });
    deepEqual(sight, {
      is: "down",
      data: { is: "whole", uuid, seqno: 95, safeToBootstrap: false },
      ...prepared,
      hasHadData: true,
      writtenBy: "11.8",
      tables: "10.11",
      unheld: true,
    });
  });

  it("reports a minority as not Primary, and a failed administrator login as not secured", async () => {
    const { sight } = await lookLong({ unit: "active", wsrep: status({ cluster_status: "non-Primary" }), login: "" });
    deepEqual([sight.is === "up" && sight.primary, sight.is === "up" && sight.secured], [false, false]);
  });

  it("reports a member as secured only with exactly the desired passwords, however MariaDB stores them", async () => {
    const [present, former, other] = ["not-a-secret", "former-secret", "other-secret"].map(way);
    const rest = { access: 549755813887, version_id: 101119, ssl_type: 1 };
    for (const [priv, passwords, secured] of [
      [{ ...rest, ...present }, ["not-a-secret"], true],
      [{ ...rest, ...present, auth_or: [{}] }, ["not-a-secret"], true],
      [{ ...rest, ...present, auth_or: [{}, former] }, ["not-a-secret", "former-secret"], true],
      [{ ...rest, ...former, auth_or: [present, {}] }, ["not-a-secret", "former-secret"], true],
      [{ ...rest, ...present, auth_or: [{}, former, other] }, ["not-a-secret", "other-secret", "former-secret"], true],
      // A leftover password, a missing one, a wrong one, another plugin, and no account.
      [{ ...rest, ...present, auth_or: [{}, former] }, ["not-a-secret"], false],
      [{ ...rest, ...present }, ["not-a-secret", "former-secret"], false],
      [{ ...rest, ...present, auth_or: [{}, other] }, ["not-a-secret", "former-secret"], false],
      [{ ...rest, ...former }, ["not-a-secret"], false],
      [
        {
          ...rest,
          ...present,
          auth_or: [{}, { plugin: "ed25519", authentication_string: former!.authentication_string }],
        },
        ["not-a-secret", "former-secret"],
        false,
      ],
      ["", ["not-a-secret"], false],
    ] as const) {
      const { sight } = await probe({
        unit: "active",
        wsrep: status(),
        priv: priv === "" ? "" : JSON.stringify(priv),
        passwords: [...passwords],
      });
      equal(sight.is === "up" && sight.secured, secured, JSON.stringify([priv, passwords]));
    }
  });

  it("reports a member whose root has no privileges as locked out", async () => {
    const denied =
      "ERROR 1142 (42000) at line 2: SELECT command denied to user 'root'@'localhost' for table `mysql`.`global_priv`";
    const { sight } = await probe({
      unit: "active",
      wsrep: status(),
      disk: volume({ hasHadData: true }),
      keptOut: denied,
    });
    deepEqual(sight, {
      is: "silent",
      why: `MariaDB lets root log in on its socket, and gives it no privileges: ${denied}`,
      lockedOut: true,
      ...prepared,
      hasHadData: true,
    });
  });

  it("reports a member whose volume does not appear as unreachable, because it may have the newest data", async () => {
    deepEqual((await lookLong({ disk: "disk=absent\n" })).sight, {
      is: "unreachable",
      why: `its volume ${self.volume} is not attached`,
    });
  });

  it("reads from the marker that a member has left", async () => {
    for (const left of [true, false]) {
      const { sight } = await probe({ disk: volume({ hasHadData: true, left }), files: grastate(uuid, 95) });
      deepEqual(sight, {
        is: "down",
        data: { is: "whole", uuid, seqno: 95, safeToBootstrap: false },
        ...prepared,
        hasHadData: true,
        left,
      });
    }
  });

  it("reads from the marker that a member was chosen in a forced recovery", async () => {
    const chosenOver = { "db-1": `${uuid}:95` };
    const { sight } = await probe({ unit: "active", wsrep: status(), disk: volume({ hasHadData: true, chosenOver }) });
    deepEqual("chosenOver" in sight && sight.chosenOver, chosenOver);
  });

  describe("while members are still connecting to each other", () => {
    const before =
      (end: number, then: string, earlier = "") =>
      (seconds: number) =>
        seconds < end ? earlier : then;

    it("waits for one that is starting", async () => {
      const { sight, waited } = await lookLong({
        unit: before(30, "active", "activating"),
        wsrep: before(30, status()),
      });
      deepEqual([sight.is, waited], ["up", 30]);
    });

    it("waits for one that is not Primary", async () => {
      const { sight, waited } = await lookLong({
        unit: "active",
        wsrep: before(30, status(), status({ cluster_status: "non-Primary" })),
      });
      deepEqual([sight.is === "up" && sight.primary, waited], [true, 30]);
    });

    it("waits for one that is starting to give up", async () => {
      const { sight, waited } = await lookLong({ unit: before(30, "failed", "activating") });
      deepEqual([sight.is, waited], ["down", 30]);
    });

    it("waits at most a minute, then reports the current state", async () => {
      const starting = await lookLong({ unit: "activating" });
      deepEqual([starting.sight.is, starting.waited], ["starting", 60]);
      const split = await lookLong({ unit: "active", wsrep: status({ cluster_status: "non-Primary" }) });
      deepEqual([split.sight.is === "up" && split.sight.primary, split.waited], [false, 60]);
    });

    it("does not wait for a state transfer, which may take hours", async () => {
      const { sight, waited } = await lookLong({ unit: "activating", transfer: true });
      deepEqual([sight.is, waited], ["starting", 0]);
    });
  });

  describe("in passive mode", () => {
    it("waits neither for connecting members nor for a volume", async () => {
      for (const [answers, is] of [
        [{ unit: "activating" }, "starting"],
        [{ unit: "active", wsrep: status({ cluster_status: "non-Primary" }) }, "up"],
        [{ disk: "disk=absent\n" }, "unreachable"],
      ] as [Answers, string][]) {
        const { sight, waited } = await lookLong({ ...answers, passive: true });
        deepEqual([sight.is, waited], [is, 0]);
      }
    });

    it("does not recover a position and reports that, but uses one that was recovered earlier", async () => {
      const killed = { files: grastate(uuid), disk: volume({ hasHadData: true }), passive: true };
      const { sight, commands } = await probe(killed);
      deepEqual(sight.is === "down" && sight.data, {
        is: "whole",
        uuid,
        seqno: -1,
        safeToBootstrap: false,
        asked: false,
      });
      deepEqual(
        commands.filter((command) => /systemd-run|mkdir|--wsrep-recover/.test(command)),
        [],
      );
      const told = await probe({ ...killed, position: `[Note] WSREP: Recovered position: ${uuid}:42\n` });
      deepEqual(told.sight.is === "down" && told.sight.data, { is: "whole", uuid, seqno: 42, safeToBootstrap: false });
    });

    it("reports a running member as an active observation does", async () => {
      const runs = { unit: "active", wsrep: status(), disk: volume({ hasHadData: true }) };
      deepEqual((await probe({ ...runs, passive: true })).sight, (await probe(runs)).sight);
    });
  });

  for (const unit of ["inactive", "failed", "unknown"])
    it(`reports a member whose unit is ${unit} as down`, async () => equal((await probe({ unit })).sight.is, "down"));

  for (const unit of ["activating", "deactivating"])
    it(`reports a member whose unit is ${unit} as starting, after a minute`, async () =>
      equal((await lookLong({ unit })).sight.is, "starting"));

  for (const unit of ["active", "reloading", "maintenance"])
    it(`reports a member whose unit is ${unit} as silent if it has no free connection`, async () => {
      const { sight } = await lookLong({
        unit,
        wsrep: "ERROR 1040 (HY000): Too many connections\n",
        disk: volume({ hasHadData: true }),
      });
      deepEqual(sight, {
        is: "silent",
        why: `MariaDB is ${unit} and does not answer root on its socket: ERROR 1040 (HY000): Too many connections`,
        ...prepared,
        hasHadData: true,
      });
    });

  it("gives an unresponsive member a minute to respond", async () => {
    const { sight, waited } = await lookLong({ unit: "active", wsrep: (seconds) => (seconds < 30 ? "" : status()) });
    deepEqual([sight.is, waited], ["up", 30]);
  });

  describe("data", () => {
    const data = async (files: string) => {
      const { sight } = await probe({ files });
      return sight.is === "down" ? sight.data : sight.is;
    };

    it("after a clean stop is whole", async () =>
      deepEqual(await data(grastate(uuid, 95, 1)), { is: "whole", uuid, seqno: 95, safeToBootstrap: true }));
    it("is whole after a crash, with an unknown position if MariaDB cannot recover it", async () =>
      deepEqual(await data(grastate(uuid)), { is: "whole", uuid, seqno: -1, safeToBootstrap: false }));
    it("is none where there is no tablespace", async () => deepEqual(await data(""), { is: "none" }));
    it("is torn without a state UUID even if marked safe, because Galera clears the UUID during DDL", async () => {
      deepEqual(await data(grastate(nil, -1, 1)), { is: "torn", uuid: nil, seqno: -1, safeToBootstrap: true });
    });
    it("is partial if the last transfer was not flushed, even if it appears whole", async () => {
      for (const files of [`cut=yes\n${grastate(uuid, 95)}`, `cut=yes\n${grastate(nil)}`])
        equal(((await data(files)) as { is: string }).is, "partial", files);
    });
    it("is torn without grastate.dat, as after a manual restore", async () =>
      deepEqual(await data("tablespace=yes\n"), { is: "torn", uuid: nil, seqno: -1, safeToBootstrap: false }));
    it("is partial during a transfer, whatever grastate.dat says", async () => {
      for (const files of [
        `transfer=yes\n${grastate(uuid, 95)}`,
        "transfer=yes\n",
        `fresh=yes\ntransfer=yes\n${grastate(nil)}`,
      ])
        equal(((await data(files)) as { is: string }).is, "partial", files);
    });
    it("is none if the first start of a new cluster failed, because nothing was written", async () => {
      deepEqual(await data("tablespace=yes\nfresh=yes\n"), { is: "none" });
      deepEqual(await data(`fresh=yes\n${grastate(nil)}`), { is: "none" });
      deepEqual(await data(`fresh=yes\n${grastate(uuid, 2)}`), { is: "whole", uuid, seqno: 2, safeToBootstrap: false });
    });
  });

  describe("names the file and the problem when only the marker makes a volume foreign", () => {
    const why = async (disk: string) => {
      const { sight } = await probe({ disk });
      return sight.is === "foreign" ? sight.why : sight.is;
    };
    const marked = (text: string) => `TYPE=xfs\nUUID=c0ffee\nmounted=yes\nfiles=2\nmarker=${text}\n---\n`;

    it("not JSON", async () =>
      match(
        await why(marked("{hasHadData: true}")),
        /^its marker, \.datastore\.json at its root, is not JSON: .*property name/,
      ));

    for (const [what, text, says] of [
      ["null", "null", "does not name its project, stack, cluster, member"],
      ["another kind of JSON", "[true]", "does not name its project, stack, cluster, member"],
      [
        "a mistyped name",
        '{"project":"shop","stack":"test","clutser":"db","member":"db-2","hasHadData":true,"left":false}',
        "does not name its cluster",
      ],
      [
        "a flag in quotes",
        JSON.stringify({ ...(JSON.parse(marker()) as object), hasHadData: "true" }),
        "does not say true or false of hasHadData and of left",
      ],
      [
        "a flag left out",
        JSON.stringify({ ...(JSON.parse(marker()) as object), left: undefined }),
        "does not say true or false of hasHadData and of left",
      ],
    ] as const)
      it(what, async () => equal(await why(marked(text)), `its marker, .datastore.json at its root, ${says}`));

    it("a missing marker, with the content to restore", async () =>
      equal(
        await why(`TYPE=xfs\nUUID=${ourUuid}\nmounted=yes\nfiles=2\n---\n`),
        `we formatted it, but its marker is gone: with ${marker({ hasHadData: true })} in .datastore.json at its root it is taken as it is`,
      ));

    it("accepts the volume once the marker is restored", async () =>
      equal(await why(marked(marker({ hasHadData: true }))), "down"));
  });

  it("reports another member's, another cluster's or an unmarked volume as foreign, and names its owner", async () => {
    for (const [disk, why] of [
      [volume({ member: "db-1" }), "db-1 of shop/test/db"],
      [volume({ cluster: "sales" }), "db-2 of shop/test/sales"],
      ["TYPE=ext4\nUUID=c0ffee\nmounted=no\n", "ext4"],
      ["PTTYPE=gpt\nmounted=no\n", "gpt"],
      ["disk=other\n", "another file system"],
    ] as const) {
      const { sight } = await probe({ disk });
      ok(sight.is === "foreign" && sight.why.includes(why), JSON.stringify(sight));
    }
  });

  for (const [what, answers, expected] of [
    ["an options file that differs", { text: "other" }, [true, false]],
    ["a different CA, left by an interrupted creation", { authority: "other" }, [true, false]],
    ["an interrupted package installation", { missing: "mariadb-backup\nsocat\n" }, [false, true]],
    ["preinstalled packages without the start guard", { guarded: false }, [false, true]],
    ["a version other than the desired one", { options: { version: "11.4" } }, [false, true]],
    ["the desired version", { options: { version: "10.11" } }, [true, true]],
  ] as const)
    it(`detects ${what}`, async () => {
      const { sight } = await probe(answers);
      deepEqual(sight.is === "down" && [sight.installed, sight.configured], expected);
    });

  it("needs six probes for a healthy member: unit, view, volume, packages, versions, login", async () => {
    equal((await probe({ unit: "active", wsrep: status() })).commands.length, 6);
  });

  it("changes nothing, and puts no password in a command", async () => {
    for (const answers of [
      {},
      { unit: "active", wsrep: status() },
      { disk: "disk=blank\n" },
      { files: grastate(uuid) },
    ]) {
      const { changes, commands } = await probe(answers);
      deepEqual(changes, []);
      ok(commands.every((command) => !command.includes("not-a-secret")));
    }
  });
});
