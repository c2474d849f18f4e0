import { deepEqual, match, rejects } from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { connect } from "node:tls";
import type execa from "execa";
import type { CertificateAuthority } from "../../../../../provider/document/inputs";
import { newAuthority, newLeafCertificate } from "../../../../../provider/security/certificates";
import { modulesOfSuite } from "./modules";

const serve = `import peers, socket, sys
listener = socket.create_server(("127.0.0.1", 0))
print(listener.getsockname()[1], flush=True)
peers.serve(listener, sys.argv[1], lambda: {"name": "db-1"})`;

describe("the connections between Galera's recovery agents", () => {
  const modules = modulesOfSuite();
  let first: CertificateAuthority;
  let second: CertificateAuthority;
  let server: execa.ExecaChildProcess;
  let port: number;

  async function certify(name: string, signer: CertificateAuthority, trusted: CertificateAuthority[]): Promise<void> {
    const folder = join(modules().folder, name);
    const { certificate, key } = await newLeafCertificate(signer, name, "198.18.0.11");
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, "ca.pem"), trusted.map((each) => each.certificate).join("\n"));
    writeFileSync(join(folder, "server.pem"), certificate);
    writeFileSync(join(folder, "server.key"), key, { mode: 0o600 });
  }

  /** Returns the answer that db-2 gets when it expects this member at the server's address. */
  const ask = <T = string>(name = "db-1") =>
    modules().evaluate<T>("import peers\nresult = peers.ask(*given)", [
      name,
      "127.0.0.1",
      port,
      join(modules().folder, "db-2"),
    ]);

  before(async () => {
    [first, second] = [await newAuthority("db"), await newAuthority("db", "2")];
    server = modules().start(["-c", serve, join(modules().folder, "db-1")], { reject: false });
    port = Number(String(await once(server.stdout!, "data")));
  });
  beforeEach(() => Promise.all(["db-1", "db-2"].map((name) => certify(name, first, [first]))));
  after(() => server.kill());

  it("carry a report at every stage of a rotation of the authority, without a restart", async () => {
    const stages: [CertificateAuthority, CertificateAuthority[]][] = [
      [first, [first, second]],
      [second, [second, first]],
      [second, [second]],
    ];
    for (const [signer, trusted] of stages)
      for (const name of ["db-1", "db-2"]) {
        await certify(name, signer, trusted);
        deepEqual(await ask<object>(), { name: "db-1" });
      }
  });

  it("give no report to a caller with a certificate of another authority", async () => {
    await certify("db-2", second, [first]);
    match(await ask(), /UNKNOWN_CA|reset|not a report/);
  });

  it("give no report to a caller without a certificate", () =>
    rejects(text(connect({ host: "127.0.0.1", port, ca: first.certificate })), /certificate required|ECONNRESET/));

  it("take no report from a server with a certificate of another authority", async () => {
    await certify("db-1", second, [first]);
    match(await ask(), /CERTIFICATE_VERIFY_FAILED/);
  });

  it("take no report from one member for another", async () => match(await ask("db-3"), /Hostname mismatch/));
});
