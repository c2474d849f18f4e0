import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { get } from "node:https";
import { text } from "node:stream/consumers";
import { exporterPortsOf } from "../../components/metrics";
import { until } from "../devcloud/cloud";
import type { Cluster } from "../steps/cluster";

export interface Login {
  user: string;
  password: string;
}

/** The datastore-specific settings and operations for the shared tests of the optional features. */
export interface Subject {
  members: string[];
  /** A user's and a database's name, and a password, with the most awkward characters that the datastore allows. */
  odd: { user: string; database: string; password: string };
  /** Performs an operation on the database `odd.database`, or throws if it is not permitted. */
  perform(login: Login, operation: "create" | "write" | "read"): Promise<unknown>;
  /** Further metrics that every member must report. */
  metrics?: RegExp[];
}

/** Changes some arguments, and returns the steps of the run. */
export function change(cluster: Cluster, more: object, names = cluster.names): Promise<string> {
  cluster.arguments = JSON.parse(JSON.stringify({ ...cluster.arguments, ...more })) as object;
  return cluster.up(names);
}

/** Returns the metrics of all exporters of a member. */
export async function scrape({ state }: Cluster, host: string): Promise<string> {
  const { authority, scraper } = state.metricsKeys!;
  const keys = { ca: authority.certificate, cert: scraper.certificate, key: scraper.key };
  const answers = exporterPortsOf(state.datastore).map(
    (port) =>
      new Promise<string>((resolve, reject) =>
        get({ host, port, path: "/metrics", ...keys }, (response) => resolve(text(response))).on("error", reject),
      ),
  );
  return (await Promise.all(answers)).join("\n");
}

/** Adds the tests of users, metrics and a system upgrade to a suite. They leave the cluster with these features. */
export function testAddOns(cluster: Cluster, { members, odd, perform, metrics = [] }: Subject): void {
  const loginOf = (user: string) => ({ user, password: cluster.state.currentPasswords![user]! });
  const as = (user: string, operation: Parameters<Subject["perform"]>[1]) => perform(loginOf(user), operation);
  /** A server may cache permissions for some seconds. */
  const untilDenied = (login: Login, operation: Parameters<Subject["perform"]>[1]) =>
    until(
      `${login.user} to be denied`,
      () =>
        perform(login, operation).then(
          () => false,
          () => true,
        ),
      15,
    );
  const access = (level: string) => ({ access: { [odd.database]: level } });
  const users = { [odd.user]: access("owner"), web: access("write"), reports: access("read"), nobody: {} };

  it("are there when the cluster is created", async () => {
    const userPasswords = { [odd.user]: { password: odd.password } };
    await change(cluster, { databases: { [odd.database]: {} }, users, userPasswords, metrics: true }, members);
    equal(await change(cluster, {}), "");
    await as(odd.user, "create");
    await as("web", "write");
    await as("reports", "read");
    await rejects(as("reports", "write"));
    await rejects(as("nobody", "read"));
  });

  it("report healthy members", async () => {
    const wanted = ["up 1", "synced 1", "certificate_expiry_timestamp_seconds 2", "reboot_required 0"];
    for (const address of cluster.access.addresses)
      await until(
        "the measures",
        async () => {
          const all = await scrape(cluster, address);
          for (const pattern of [...wanted.map((line) => new RegExp(`^datastores_${line}`, "m")), ...metrics])
            ok(pattern.test(all), `${pattern} is not in ${all.match(/^(datastores_|\w+_up ).*/gm)?.join("; ")}`);
          const [connected, expected] = ["connected", "expected"].map(
            (name) => new RegExp(`^datastores_members_${name} (\\d+)`, "m").exec(all)![1],
          );
          equal(connected, expected);
          return true;
        },
        90,
      );
  });

  it("change access and a password, and drop a user", async () => {
    const [oldWeb, removed] = [loginOf("web"), loginOf("reports")];
    const steps = await change(cluster, {
      users: { [odd.user]: access("read"), web: access("write") },
      userPasswords: { web: { password: "the second password" } },
    });
    match(steps, /^set-users .*; drop-users .*; verify-accounts [^;]*$/);
    await as("web", "write");
    await as(odd.user, "read");
    await untilDenied(oldWeb, "read");
    await untilDenied(removed, "read");
  });

  it("survive a system upgrade with a reboot", async () => {
    await cluster.offerSystemUpdate(members);
    match(await change(cluster, { systemUpgradeTrigger: "1" }), /upgrade-system/);
    for (const name of members) equal(await cluster.runOn(name, "dpkg-query -W -f '${Version}' sample"), "2");
    equal(await change(cluster, {}), "");
    await as("web", "write");
    await untilDenied(loginOf("web"), "create");
  });
}

/** Adds the test that removes all features, and drops the database if the datastore can. */
export function testRemoval(
  cluster: Cluster,
  { odd, perform }: Subject,
  listDatabases?: () => Promise<string[]>,
): void {
  it("are removed", async () => {
    const web = { user: "web", password: cluster.state.currentPasswords!.web! };
    if (listDatabases) ok((await listDatabases()).includes(odd.database));
    cluster.arguments = listDatabases ? { dropDatabases: [odd.database] } : {};
    await cluster.up(cluster.names);
    await until(
      "web to be denied",
      () =>
        perform(web, "read").then(
          () => false,
          () => true,
        ),
      15,
    );
    if (listDatabases) ok(!(await listDatabases()).includes(odd.database));
    const leftovers = "ls -d /etc/datastores/{metrics,repairs,modules} 2>/dev/null || true; ss -Hltn sport = 9100";
    deepEqual(
      await Promise.all(cluster.names.map((name) => cluster.runOn(name, leftovers))),
      cluster.names.map(() => ""),
    );
    equal(await cluster.up(cluster.names), "");
  });
}
