import { deepEqual } from "node:assert/strict";
import { CommandFailed } from "../../provider/errors";
import { Terminal } from "./terminal";

describe("client", () => {
  let at: Terminal;
  let acts: string[];
  beforeEach(() => {
    at = new Terminal();
    acts = [];
    at.fleet.act = (member, command, stdin) => {
      acts.push(`${member}: ${command} ${stdin}`.trim());
      if (stdin.includes("nobody"))
        throw new CommandFailed(
          member,
          command,
          1,
          "ERROR 1064 (42000) at line 1: You have an error in your SQL syntax",
        );
      return command.startsWith("mariadb") ? "| 4 | root |\n" : "";
    };
  });
  afterEach(() => at.end());
  const [asked, given] = [
    "orders-2: mariadb --table --default-character-set=utf8mb4 --connect-timeout=5 SHOW PROCESSLIST",
    "orders-2: rm -f /run/datastores/lease",
  ];

  it("prints the database's reply, holds the member's lease, and connects to no other guest", async () => {
    deepEqual(await at.run("client orders-2 SHOW PROCESSLIST --cwd /srv/shop --stack prod"), {
      code: 0,
      out: "| 4 | root |\n",
      error: "",
    });
    deepEqual(
      [acts, at.fleet.dialled, at.fleet.leases],
      [[asked, given], ["orders-2"], ["orders-2: shop/test: client orders-2"]],
    );
    deepEqual(at.asked, ["stack export --show-secrets --non-interactive --cwd /srv/shop --stack prod"]);
  });

  it("reports a database error and releases the lease", async () => {
    const { code, out, error } = await at.run("client orders-2 nobody knows this");
    deepEqual([code, out, acts.at(-1)], [2, "", given]);
    deepEqual(
      error,
      "pulumi-openstack-datastores: orders-2: `mariadb --table --default-character-set=utf8mb4 --connect-timeout=5` failed (exit code 1): ERROR 1064 (42000) at line 1: You have an error in your SQL syntax\n",
    );
  });

  it("runs statements from standard input under the lease if no arguments are given", async () => {
    at.fleet.act = (member, command, stdin) => {
      acts.push(`${member}: ${command} ${stdin}`.trim());
      return command.startsWith("mariadb") ? "id\n1\n" : "";
    };
    deepEqual(await at.run("client orders-2", { input: "CREATE TABLE a (id INT);\nSELECT 1 AS id;\n" }), {
      code: 0,
      out: "id\n1\n",
      error: "",
    });
    deepEqual(acts, [
      "orders-2: mariadb --max-allowed-packet=1G --default-character-set=utf8mb4 --connect-timeout=5 CREATE TABLE a (id INT);\nSELECT 1 AS id;",
      given,
    ]);
    deepEqual(at.fleet.leases, ["orders-2: shop/test: client orders-2"]);
  });

  it("prints a usage error and connects to no guest if no statement is given on a terminal", async () => {
    deepEqual(
      [await at.run("client orders-2"), at.fleet.dialled],
      [
        {
          code: 2,
          out: "",
          error:
            "error: must give a statement to run on orders-2. Pass it after the member's name, or redirect standard input, as in `client orders-2 <dump.sql`\nRun with --help for usage.\n",
        },
        [],
      ],
    );
  });

  it("lists the available members if the member does not exist", async () => {
    deepEqual(await at.run("client orders-9 SELECT 1"), {
      code: 2,
      out: "",
      error:
        "pulumi-openstack-datastores: cannot find member orders-9 in the stack. Available members: orders-1, orders-2, orders-3\n",
    });
  });
});
