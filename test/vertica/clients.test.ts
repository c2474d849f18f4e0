import { deepEqual, equal, match } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { inOrder } from "../support/inOrder";
import { addressOf, createDatabase, debOf, labFor, type Host } from "./lab";
import { releases } from "./packages";
import { breaks } from "./rules";

/** Creates a CA, a server certificate for the second host, and a certificate for the data channel. */
const certificates = `cd /root; new="openssl req -x509 -newkey rsa:2048 -nodes"
$new -subj /CN=ca -keyout ca.key -out ca.crt
$new -subj /CN=server -keyout server.key -out server.crt -CA ca.crt -CAkey ca.key -addext subjectAltName=IP:$B
vsql -U dbadmin -v ON_ERROR_STOP=on <<SQL
CREATE CA CERTIFICATE ca AS '$(cat ca.crt)';
CREATE KEY server_key TYPE 'RSA' AS '$(cat server.key)';
CREATE CERTIFICATE server_cert AS '$(cat server.crt)' SIGNED BY ca KEY server_key;
ALTER TLS CONFIGURATION server CERTIFICATE server_cert TLSMODE 'ENABLE';
CREATE KEY ca_key TYPE 'RSA' AS '$(cat ca.key)';
CREATE CA CERTIFICATE nodes_ca SUBJECT '/CN=nodes' VALID FOR 30 KEY ca_key;
CREATE CERTIFICATE node SUBJECT '/CN=node' SIGNED BY nodes_ca
  EXTENSIONS 'extendedKeyUsage' = 'serverAuth, clientAuth' KEY server_key;
SQL`;

const tlsOnly = `CREATE AUTHENTICATION secure METHOD 'hash' HOST TLS '0.0.0.0/0'; GRANT AUTHENTICATION secure TO public;
CREATE AUTHENTICATION plain METHOD 'reject' HOST NO TLS '0.0.0.0/0'; GRANT AUTHENTICATION plain TO public`;

const parameter = (name: string) => `SELECT node_name, current_value, restart_value FROM configuration_parameters
  WHERE parameter_name ILIKE '${name}' ORDER BY 1`;

/** Each test continues from the state that the previous one left. */
describe("the client and admin interfaces of the fake Vertica", function () {
  const lab = labFor(this);
  inOrder(this);
  let a: Host, b: Host, c: Host;
  const app = { host: addressOf(2), user: "app", password: "it's secret" };
  const count = { text: "SELECT count(*) FROM t" };

  before(async () => {
    [a, b, c] = (await lab.open(3)) as [Host, Host, Host];
    await createDatabase(a, "$ALL");
    await a.sql("CREATE USER app IDENTIFIED BY 'it''s secret'; GRANT SELECT, INSERT ON t TO app");
  });

  it("serve inserts, COPY and queries from Vertica's own client", async () => {
    const answers = await lab.client(app, [
      { text: "INSERT INTO t VALUES (1, 'one')" },
      { text: "COPY t FROM LOCAL STDIN", copy: "2|two\nno number|skipped\n" },
      { text: "SELECT id, text, id > 1 AS late FROM public.t ORDER BY id" },
      { text: "SELECT id FROM t WHERE id = ?", values: [1] },
    ]);
    deepEqual(answers, [
      [{ OUTPUT: 1 }],
      [{ "Rows Loaded": 1 }],
      [
        { id: 1, text: "one", late: false },
        { id: 2, text: "two", late: true },
      ],
      "0A000: The stand-in for Vertica does not imitate prepared statements",
    ]);
  });

  it("accept only TLS connections once an authentication record rejects the others", async () => {
    await a.run(certificates);
    deepEqual(await lab.client(app, [count]), [[{ count: 2 }]]);
    await a.sql(tlsOnly);
    const secure = { ...app, tls_config: { ca: await a.run("cat /root/ca.crt"), host: app.host } };
    deepEqual(await lab.client(secure, [count]), [[{ count: 2 }]]);
    deepEqual(await lab.client({ ...secure, password: "wrong" }, []), ["28000: Invalid username or password"]);
    deepEqual(await lab.client(app, []), ['28000: Authentication failed for username "app"']);
  });

  it("provide the system tables and columns that sql.md lists", async () => {
    const listed = [...readFileSync(join(__dirname, "sql.md"), "utf8").matchAll(/^\| `(v_\w+\.\w+)`†? \| (.*)$/gm)];
    const script = listed.map(([, table]) => `\\echo ${table}\nSELECT * FROM ${table} LIMIT 0;`).join("\n");
    const columnsOf = (text = "") => [...text.matchAll(/`([a-z_]+)`/g)].map(([, name]) => name).join("|");
    equal(listed.length, 22);
    equal(
      await a.run("vsql -U dbadmin -A", script),
      listed.map(([, table, columns]) => `${table}\n${columnsOf(columns)}\n(0 rows)`).join("\n"),
    );
  });

  it("drop users, authentication records, keys and certificates that are not in use", async () => {
    await a.sql(`CREATE USER u; CREATE AUTHENTICATION r METHOD 'trust' HOST '198.18.7.0/24';
      GRANT AUTHENTICATION r TO u; ALTER AUTHENTICATION r PRIORITY 5`);
    equal(await a.run("vsql -U u -h $B -m disable -Atc 'SELECT current_user, local_node_name()'"), "u|v_db_node0002");
    await a.sql(`REVOKE AUTHENTICATION r FROM u; DROP AUTHENTICATION r; DROP USER u;
      CREATE CERTIFICATE spare SUBJECT '/CN=spare' KEY ca_key; DROP CERTIFICATE spare`);
    breaks("still-needed", await a.trySql("DROP KEY server_key CASCADE"));
    const left = "SELECT user_name FROM users; SELECT name FROM certificates";
    equal(await a.sql(left), "dbadmin\napp\nca\nserver_cert\nnodes_ca\nnode");
  });

  it("advance the ancient history mark automatically", async () => {
    await a.sql("ALTER DATABASE DEFAULT SET AdvanceAHMInterval = 0");
    await a.answers("SELECT ahm_epoch > 0 AND ahm_epoch = last_good_epoch FROM system", "t");
    await a.sql("ALTER DATABASE DEFAULT CLEAR AdvanceAHMInterval");
  });

  it("include a vsql that verifies the server and reads the password from its environment", async () => {
    await a.run("mkdir /root/.vsql && cp /root/ca.crt /root/.vsql/root.crt");
    const login = (host: string) =>
      a.try(`VSQL_PASSWORD="${app.password}" vsql -U app -h ${host} -m verify-full -Atc 'SELECT 1'`);
    equal((await login("$B")).stdout, "1");
    match((await login("$C")).stderr, /IP address mismatch/);
  });

  it("include a vsql with Vertica's output formats and exit codes", async () => {
    const vsql = async (options: string, script = "") => {
      const { stdout, exitCode } = await a.try(`vsql -U dbadmin ${options}`, script);
      return [stdout, exitCode];
    };
    deepEqual(await vsql("-c 'SELECT id, text FROM t WHERE id = 1'"), [
      " id | text \n----+------\n  1 | one\n(1 row)\n",
      0,
    ]);
    deepEqual(await vsql("-A -F , -v n=2", "SELECT :n, 'a;b' AS b;\nCOMMIT;"), [
      "?column?,b\n2,a;b\n(1 row)\nCOMMIT",
      0,
    ]);
    deepEqual(await vsql("-At", "SELECT none;\nSELECT 1;"), ["1", 0]);
    deepEqual(await vsql("-At -v ON_ERROR_STOP=on -f /dev/stdin < <(echo 'SELECT none; SELECT 1;')"), ["", 3]);
    deepEqual(await vsql("-c 'SELECT group_concat(id) FROM t'"), ["", 1]);
    deepEqual(await vsql("-p 1 -c 'SELECT 1'"), ["", 2]);
  });

  it("include an admintools that needs the superuser's password, unless a record trusts local clients", async () => {
    await a.sql("ALTER USER dbadmin IDENTIFIED BY 'pw'");
    breaks("login-password", await a.try("at stop_db -d db"));
    await a.run(
      "VSQL_PASSWORD=pw vsql -U dbadmin",
      "CREATE AUTHENTICATION here METHOD 'trust' LOCAL; GRANT AUTHENTICATION here TO dbadmin",
    );
    await a.run("at stop_node -s $C");
    match(await b.run("at view_cluster"), /^ db \| 198.18.7.2 \| UP\n db \| 198.18.7.3 \| DOWN$/m);
    match(await b.run("at list_allnodes"), /^ v_db_node0003 \| 198.18.7.3 \| DOWN {2}\| vertica-24.4.0.0 \| db$/m);
    match(await b.run("at list_db -d db"), /^Restart Policy: ksafe$/m);
  });

  it("apply a parameter immediately, at a node restart, or at a database restart", async () => {
    await a.sql(`ALTER DATABASE DEFAULT SET MaxClientSessions = 60, HTTPServerPortOffset = 1, EncryptSpreadComm = 'vertica';
      ALTER NODE v_db_node0002 SET MaxClientSessions = 70`);
    await a.run("at restart_node -d db -s $C");
    equal(await b.sql("SHOW CURRENT MaxClientSessions"), "NODE|MaxClientSessions|70");
    equal(await a.sql(parameter("httpserver%")), "v_db_node0001|3010|1\nv_db_node0002|3010|1\nv_db_node0003|1|1");
    equal(await a.sql(parameter("encrypt%")), "ALL||vertica");
    await a.run("beside_session at stop_db -d db --force && at start_db -d db");
    equal(await a.sql(`${parameter("httpserver%")}; ${parameter("encrypt%")}`), "ALL|1|1\nALL|vertica|vertica");
  });

  it("accept a data channel certificate only if it is valid for both server and client use", async () => {
    const use = (name: string) =>
      `ALTER TLS CONFIGURATION data_channel CERTIFICATE ${name} ADD CA CERTIFICATES nodes_ca TLSMODE 'VERIFY_CA'`;
    breaks("data-channel-certificate", await a.trySql(use("server_cert")));
    match(await a.sql(`${use("node")}; SELECT security_config_check('NETWORK')`), /TLS on the data channel is enabled/);
  });

  it("reject a node that has a different release", async () => {
    await c.run(`at stop_node -s $C && dpkg -i ${debOf(releases[1])}`);
    breaks("not-updated", await a.try("at restart_node -d db -s $C"));
    await c.run(`printf ${releases[1]} >/opt/vertica/config/configured-release`);
    breaks("release-differs", await a.try("at restart_node -d db -s $C"));
  });

  it("allow an upgrade only to the next release and on all hosts, and never a downgrade", async () => {
    const install = (release: string) => `dpkg -i ${debOf(release)} && setup --deb ${debOf(release)}`;
    await a.run("at stop_db -d db");
    breaks("package-differs", await a.try("at start_db -d db"));
    breaks("upgrade-skips", await a.try(`${install(releases[2])} && at start_db -d db`));
    await a.run(`${install(releases[1])} && at start_db -d db`);
    equal(await c.sql("SELECT version(), count(*) FROM t"), `Vertica Analytic Database v${releases[1]}|2`);
    breaks("downgrade", await a.try(`at stop_db -d db && ${install(releases[0])} && at start_db -d db`));
  });
});
