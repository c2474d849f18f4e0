import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import execa from "execa";
import { printCertificateStatusScript } from "../../../provider/member/observe";
import {
  trustBundleOf,
  splitCertificates,
  listAuthorities,
  combineAuthorities,
} from "../../../provider/security/bundle";
import { newAuthority, newLeafCertificate } from "../../../provider/security/certificates";
import { waitUntilCertificateIsServed, writeCertificates } from "../../../provider/guest/certificates";
import type { Guest } from "../../../provider/guest/guest";
import type { CertificateAuthority } from "../../../provider/document/inputs";
import { fast } from "../../support/clock";
import { member } from "../../support/cluster";

const self = member("db-1");
const place = { folder: "/etc/db", owner: "db:db" };

describe("a member's certificates", () => {
  let one: CertificateAuthority, two: CertificateAuthority, lost: CertificateAuthority;
  before(async () => {
    [one, two, lost] = await Promise.all([newAuthority("db"), newAuthority("db", "2"), newAuthority("db", "2")]);
  });

  /** Returns a fake guest with these files, which records the order of changes. */
  const guestWith = (files: Record<string, string>, answers: string[] = []) => {
    const changed: string[] = [];
    const guest: Guest = {
      name: "db-1",
      log: () => undefined,
      probe: async (command) =>
        command.includes("s_client") ? (answers.shift() ?? "") : (files[/\w+\.pem/.exec(command)![0]] ?? ""),
      run: async (command) => {
        changed.push(command);
        delete files[/\w+\.pem$/.exec(command)![0]];
        return "";
      },
      write: async (path, text, { mode = "644" } = {}) => {
        const name = path.split("/").at(-1)!;
        files[name] = text;
        changed.push(`${name} ${mode}`);
        return true;
      },
    };
    return { guest, files, changed };
  };
  const signedBy = (files: Record<string, string>, authority: CertificateAuthority) =>
    new X509Certificate(files["server.pem"]!).verify(new X509Certificate(authority.certificate).publicKey);
  const had = async (authority: CertificateAuthority) => {
    const leaf = await newLeafCertificate(authority, self.name, self.address);
    return { "ca.pem": trustBundleOf(authority), "server.pem": leaf.certificate, "server.key": leaf.key };
  };

  it("are reported as missing and rewritten if the key or the certificate is gone", async () => {
    const folder = mkdtempSync(join(tmpdir(), "certificates-"));
    const shell = async (command: string) => (await execa("bash", ["-ec", command])).stdout;
    const write = async (path: string, text: string) => writeFileSync(path, text);
    const guest = { probe: shell, run: shell, write } as never;
    const mend = async () =>
      (await writeCertificates(guest, self, { wanted: one, step: undefined }, { ...place, folder })).isNewCertificate;
    const isKeyless = async () =>
      (await shell(printCertificateStatusScript(folder, "/dev/null", ""))).includes("keyless=yes");
    try {
      await mend();
      for (const file of ["server.key", "server.pem"]) {
        rmSync(join(folder, file));
        deepEqual([await isKeyless(), await mend(), await isKeyless(), await mend()], [true, true, false, false]);
      }
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  it("are written CA bundle first, and never leave a certificate with the wrong key", async () => {
    const { guest, files, changed } = guestWith(await had(one));
    const { authority, isNewCertificate } = await writeCertificates(
      guest,
      self,
      { wanted: combineAuthorities([two, one]), step: "sign" },
      place,
    );
    deepEqual(
      [changed, isNewCertificate],
      [["unread 644", "ca.pem 644", "rm -f /etc/db/server.pem", "server.key 600", "server.pem 644"], true],
    );
    deepEqual([listAuthorities(authority), splitCertificates(files["ca.pem"]!).length], [[two, one], 2]);
    ok(
      signedBy(files, two) &&
        new X509Certificate(files["server.pem"]!).checkPrivateKey(
          (await import("node:crypto")).createPrivateKey(files["server.key"]!),
        ),
    );
  });

  it("are kept when another CA is added to the bundle", async () => {
    const { guest, files, changed } = guestWith(await had(one));
    const { authority, isNewCertificate } = await writeCertificates(
      guest,
      self,
      { wanted: combineAuthorities([two, one]), step: "trust" },
      place,
    );
    deepEqual(
      [changed, isNewCertificate, listAuthorities(authority)],
      [["unread 644", "ca.pem 644"], false, [one, two]],
    );
    ok(signedBy(files, one));
  });

  it("keep trusting a CA that this run does not know until all members have new certificates", async () => {
    const { guest, files } = guestWith(await had(lost));
    const [first, second] = listAuthorities(
      (await writeCertificates(guest, self, { wanted: two, step: "trust" }, place)).authority,
    );
    deepEqual([first!.key, first!.certificate.trim(), second], ["", lost.certificate.trim(), two]);
    ok(signedBy(files, lost));
    deepEqual(
      listAuthorities((await writeCertificates(guest, self, { wanted: two, step: "sign" }, place)).authority).map(
        ({ key }) => key !== "",
      ),
      [true, false],
    );
    ok(signedBy(files, two));
    deepEqual(listAuthorities((await writeCertificates(guest, self, { wanted: two, step: "drop" }, place)).authority), [
      two,
    ]);
    equal(files["ca.pem"], two.certificate);
  });

  it("are awaited until the server presents them, with a timeout", () =>
    fast(async () => {
      const wrong =
        "verify error:num=19:self-signed certificate in certificate chain\nVerification error: self-signed certificate in certificate chain\n";
      const shows = (...answers: string[]) =>
        waitUntilCertificateIsServed(guestWith({}, answers).guest, one, ["-connect 198.18.0.11:1"], place);
      await shows(wrong, wrong, "Verification: OK\n");
      await rejects(shows(...Array.from({ length: 100 }, () => wrong)), (error: Error) => {
        match(
          error.message,
          /^waited 60 s for db-1 to present its new certificate \(-connect 198\.18\.0\.11:1\); last seen: verify error:num=19/,
        );
        return true;
      });
    }));
});
