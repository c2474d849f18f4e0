import { deepEqual, equal, match, ok } from "node:assert/strict";
import { exec } from "../../../devcloud";
import { seed, today, type Cuts } from "../interruptions";
import { until } from "../fixture";
import { qualities } from "./qualities";
import { GaleraFixture } from "./fixture";

const creation = ["install", "mount", "configure", "bootstrap", "secure", "join", "verify"];
const three = ["orders-1", "orders-2", "orders-3"];
const five = [...three, "orders-4", "orders-5"];

/** The context that the parts of a suite share: the cluster, and how its steps are interrupted. */
interface Life {
  fixture: GaleraFixture;
  cuts: Cuts;
  /** The steps that are also interrupted during a grow, although the creation has covered them. */
  inGrow: string[];
  /** Interrupts the first of these steps that a run reaches. */
  cutAt(steps: string[], place: number): Promise<string>;
}
type Part = (life: Life) => void;

const creationCut: Part = ({ cuts, cutAt }) => {
  for (const [place, step] of creation.entries())
    it(`is interrupted in ${step} by ${cuts.kind(step, place)} during its creation`, () =>
      cutAt(creation.slice(place), place));
};

const created: Part = ({ fixture }) => {
  it("finishes its creation, and was bootstrapped on one member only", async () => {
    await fixture.up();
    await fixture.whole(three);
    const bootstraps = await Promise.all(
      three.map((name) => fixture.told(name, "Connecting with bootstrap option: 1")),
    );
    ok(bootstraps[0]! > 0);
    deepEqual(bootstraps.slice(1), [0, 0]);
  });

  it("accepts continuous writes from a client over TLS", () => fixture.write());
};

const growth: Part = ({ fixture, cuts, inGrow, cutAt }) => {
  it("grows from 3 to 5 as previewed, with no restart, one SSH connection per guest, and no donor that takes writes", async () => {
    await fixture.setConfig({ members: 5 });
    deepEqual(await fixture.previewed(), [
      "install orders-4 orders-5",
      "mount orders-4 orders-5",
      `configure ${five.join(" ")}`,
      "join orders-4",
      "join orders-5",
      `verify ${five.join(" ")}`,
    ]);
    const written = fixture.written;
    const logins = () => fixture.told("orders-1", "^Accepted publickey", "-t sshd");
    const donations = () => fixture.told(written, "wsrep_sst_mariabackup --role .donor");
    const before = [await logins(), await donations(), await fixture.starts()] as const;
    await fixture.during("grow 3 to 5", async () => {
      for (const place of inGrow.keys()) await cutAt(inGrow.slice(place), 20 + place);
      await fixture.up();
    });
    // One login by the run, and one by this fixture afterwards.
    if (inGrow.length === 0) equal((await logins()) - before[0], 2);
    await fixture.whole(five);
    equal(fixture.written, written);
    equal((await donations()) - before[1], 0, `${written}, which the client writes to, was a donor`);
    deepEqual(await fixture.starts(three), before[2]);
    for (const name of five)
      match(
        await fixture.cluster
          .guest(name)
          .probe("grep wsrep_cluster_address /etc/mysql/mariadb.conf.d/99-datastore.cnf"),
        /"gcomm:\/\/([\d.]+,){4}[\d.]+"/,
      );
  });

  it(`reverts a shrink whose leave is interrupted by ${cuts.kind("leave", 7)}: the members rejoin, and data with a different cluster UUID is moved aside, although clean is interrupted by ${cuts.kind("clean", 8)}`, async () => {
    await fixture.setConfig({ members: 3 });
    deepEqual(await fixture.previewed(), [
      `configure ${three.join(" ")}`,
      "leave orders-5",
      "leave orders-4",
      `verify ${three.join(" ")}`,
    ]);
    const before = await fixture.tablespaces();
    await fixture.during("shrink cut, then taken back", async () => {
      await cutAt(["leave orders-5"], 7);
      deepEqual(await fixture.servers(), five);
      const isDown = async () =>
        /^(inactive|failed)/.test(await fixture.cluster.guest("orders-4").probe("systemctl is-active mariadb || true"));
      await fixture.cutAt(["leave orders-4"], cuts.kind("leave", 7), () => until("orders-4 to be down", isDown));
      deepEqual(await fixture.servers(), five);
      await fixture.again();
      // As if it had belonged to another cluster since: the only case in which data are set aside.
      await fixture.cluster
        .guest("orders-5")
        .probe(
          "sed -i 's/^uuid:.*/uuid:    11111111-2222-11f0-8888-123456789abc/' /var/lib/datastore/mysql/grastate.dat; sync -f /var/lib/datastore/mysql",
        );
      await fixture.setConfig({ members: 5 });
      await fixture.refresh();
      match(
        (await fixture.previewed()).join("; "),
        /^(configure .*; )?clean orders-5; join orders-4; join orders-5; verify /,
      );
      await cutAt(["clean"], 8);
      await fixture.up();
    });
    await fixture.whole(five);
    match(
      await fixture.cluster.guest("orders-5").probe("ls -d /var/lib/datastore/mysql.left-*/ibdata1"),
      /^\/var\/lib\/datastore\/mysql\.left-\d{14}\/ibdata1$/m,
    );
    deepEqual(await fixture.gotAllAnew(before), ["orders-5"]);
    await fixture.nothingToDo();
  });

  it(`shrinks from 5 to 3 and deletes the servers last, although a leave is interrupted by ${cuts.kind("leave", 9)}`, async () => {
    await fixture.setConfig({ members: 3 });
    await fixture.during("shrink 5 to 3, cut", async () => {
      await cutAt(["leave"], 9);
      equal((await fixture.servers()).length, 5);
      await fixture.up();
    });
    deepEqual(await fixture.servers(), three);
    await fixture.whole(three);
  });
};

const settings: Part = ({ fixture, cuts, cutAt }) => {
  it("changes dynamic settings without a restart", async () => {
    const before = await fixture.starts();
    await fixture.setConfig({ configuration: { max_connections: "333", long_query_time: "2.5" } });
    deepEqual(await fixture.previewed(), [
      `configure ${three.join(" ")} (long_query_time live, max_connections live)`,
      `verify ${three.join(" ")}`,
    ]);
    await fixture.during("change live settings", () => fixture.up());
    deepEqual(await fixture.starts(), before);
    for (const name of three)
      equal(await fixture.settings(name, "max_connections", "long_query_time"), "333\t2.500000");
    await fixture.nothingToDo();
  });

  it(`changes a static setting with a rolling restart and resets a removed one, although a restart is interrupted by ${cuts.kind("restart", 12)}`, async () => {
    const before = await fixture.starts();
    await fixture.setConfig({ configuration: { max_connections: "333", performance_schema: "ON" } });
    deepEqual(await fixture.previewed(), [
      `configure ${three.join(" ")} (long_query_time live, performance_schema at a restart)`,
      ...three.map((name) => `restart ${name}`),
      `verify ${three.join(" ")}`,
    ]);
    const tablespaces = await fixture.tablespaces();
    await fixture.during("change a setting that needs a restart, cut", async () => {
      await cutAt(["restart"], 12);
      await fixture.up();
    });
    await fixture.whole(three);
    const now = await fixture.starts();
    for (const name of three) {
      ok(now[name] !== before[name], `${name} was not restarted`);
      equal(
        await fixture.settings(name, "max_connections", "performance_schema", "long_query_time"),
        "333\t1\t10.000000",
      );
    }
    deepEqual(await fixture.gotAllAnew(tablespaces), []);
    await fixture.nothingToDo();
  });

  it("grows its volumes and their file systems without a restart", async () => {
    const before = await fixture.starts();
    await fixture.setConfig({ volumeSize: 2 });
    deepEqual(await fixture.previewed(), [`mount ${three.join(" ")} (2 GiB)`, `verify ${three.join(" ")}`]);
    await fixture.during("grow volumes", () => fixture.up());
    deepEqual(await fixture.starts(), before);
    for (const name of three)
      ok(
        Number(
          await fixture.cluster.guest(name).probe("df --block-size=1M --output=size /var/lib/datastore | tail -n 1"),
        ) > 1900,
        name,
      );
    await fixture.nothingToDo();
    await fixture.setConfig({ volumeSize: 1 });
    match(
      await fixture.refused(["preview"]),
      /volume\.size: the existing resources were created with 2, and changing it would shrink volumes, which OpenStack does not support\. Revert the change/,
    );
    await fixture.setConfig({ volumeSize: 2 });
  });
};

const losses: Part = ({ fixture, cuts, cutAt }) => {
  it("replaces a server that was deleted outside Pulumi, with an incremental transfer to its intact volume", async () => {
    const before = await fixture.tablespaces();
    await exec(["openstack", "--os-cloud", "devcloud", "server", "delete", "--wait", "orders-2"]);
    await fixture.refresh();
    deepEqual(await fixture.previewed(), [
      "install orders-2",
      "mount orders-2",
      "configure orders-2",
      "join orders-2",
      `verify ${three.join(" ")}`,
    ]);
    await fixture.during("replace a lost server", () => fixture.up());
    await fixture.whole(three);
    deepEqual(await fixture.gotAllAnew(before), []);
    await fixture.nothingToDo();
  });

  it(`rejoins an isolated member, although its stop is interrupted by ${cuts.kind("stop", 10)}`, async () => {
    await fixture.during("a member outside of the cluster", async () => {
      await fixture.cluster.sql("orders-3", "SET GLOBAL wsrep_provider_options = 'gmcast.isolate=1'");
      await until("orders-3 to be out", async () => (await fixture.wsrep("orders-1")).wsrep_cluster_size === "2");
      await fixture.refresh();
      deepEqual(await fixture.previewed(), ["stop orders-3", "join orders-3", `verify ${three.join(" ")}`]);
      await cutAt(["stop"], 10);
      await fixture.up();
    });
    await fixture.whole(three);
    await fixture.nothingToDo();
  });

  it("keeps the rows of an evicted member, which no longer starts by itself", async () => {
    await fixture.during("an excluded member", async () => {
      await fixture.cluster.sql(
        "orders-2",
        "CREATE DATABASE own; USE own; CREATE TABLE rows_of_2 (id INT PRIMARY KEY) ENGINE=MyISAM; INSERT INTO rows_of_2 VALUES (1); ALTER TABLE rows_of_2 ENGINE=InnoDB; UPDATE rows_of_2 SET id = 2",
      );
      const state = async () => (await fixture.wsrep("orders-2")).wsrep_local_state_comment;
      await until("orders-2 to be excluded", async () => (await state()) === "Inconsistent");
      const guest = fixture.cluster.guest("orders-2");
      equal(await guest.probe("systemctl restart mariadb; systemctl is-active mariadb || true"), "inactive\n");
      equal(await fixture.told("orders-2", "^not started: the others excluded it"), 1);
      await fixture.refresh();
      deepEqual(await fixture.previewed(), ["join orders-2", `verify ${three.join(" ")}`]);
      await fixture.up();
      match(await guest.probe("ls /var/lib/datastore/mysql.differs-*/own"), /^rows_of_2\.ibd$/m);
    });
    await fixture.whole(three);
    await fixture.nothingToDo();
  });

  it(`is recovered from the newest data after all members are killed, their views lost and their agents stopped, although the recovery is interrupted by ${cuts.kind("recover", 11)}`, async () => {
    await fixture.during(
      "recover after a full outage, cut",
      async () => {
        await Promise.all(
          three.map((name) =>
            fixture.cluster
              .guest(name)
              .probe(
                "systemctl stop datastores-recovery; systemctl kill -s KILL mariadb; systemctl stop mariadb; rm -f /var/lib/datastore/mysql/gvwstate.dat",
              ),
          ),
        );
        await fixture.refresh();
        const [first, ...rest] = await fixture.previewed();
        match(first!, /^recover orders-[123]$/);
        deepEqual(
          rest.map((line) => line.split(" ")[0]),
          ["join", "join", "verify"],
        );
        await cutAt(["recover"], 11);
        await fixture.refresh();
        await fixture.up();
      },
      { within: 300, patience: 3 },
    );
    await fixture.whole(three);
  });
};

const nothingLost: Part = ({ fixture }) => {
  it("has lost no acknowledged row", () => fixture.nothingLost());
};

const destroyed: Part = ({ fixture }) => {
  it("leaves nothing in the cloud when it is destroyed", async () => deepEqual(await fixture.destroy(), []));
};

const lived = (title: string, cuts: Cuts, parts: Part[], inGrow: string[] = []): Mocha.Suite =>
  describe(title, function () {
    const fixture = new GaleraFixture(this);
    const cutAt: Life["cutAt"] = (steps, place) =>
      fixture.cutAt(steps, cuts.kind(steps[0]!.split(" ")[0]!, place), cuts.after(place));
    for (const part of parts) part({ fixture, cuts, inGrow, cutAt });
  });

/**
 * Defines the whole lifecycle of a Galera cluster, with the real engine, plugin, OpenStack, SSH and MariaDB. Each kind
 * of step is interrupted, including those of a grow.
 */
export const life = (title: string, cuts: Cuts): Mocha.Suite =>
  lived(
    title,
    cuts,
    [creationCut, created, growth, settings, losses, nothingLost, destroyed],
    ["install", "mount", "configure", "join", "verify"],
  );

const chapters = {
  "its creation, cut": [creationCut, created, nothingLost],
  "what it is and bears": [created, ({ fixture }) => qualities(fixture), nothingLost],
  "other sizes, cut": [created, growth, nothingLost],
  "other settings, cut": [created, settings, nothingLost],
  "lost members": [created, losses, nothingLost],
} satisfies Record<string, Part[]>;

/** Defines one part of the suite with a cluster of its own, so that it can run alone. */
export const chapter = (name: keyof typeof chapters): Mocha.Suite =>
  lived(`a Galera cluster on real guests: ${name} (SEED=${seed})`, today, chapters[name]);
