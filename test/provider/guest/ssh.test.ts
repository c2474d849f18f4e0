import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { chmodSync, readdirSync, readFileSync, statSync } from "node:fs";
import { Socket } from "node:net";
import { join } from "node:path";
import { Writable } from "node:stream";
import { mock } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import execa from "execa";
import type { CommandFailed } from "../../../provider/errors";
import { acquireLeases } from "../../../provider/guest/lease";
import type { SshSessionSettings } from "../../../provider/guest/session";
import { fast } from "../../support/clock";
import { newKey, Reachable } from "./sshd";

/** Whether a command that names this folder still runs. */
const leftIn = async (folder: string) =>
  (await execa("pgrep", ["-f", `touch ${folder}/never`], { reject: false })).exitCode === 0;

describe("ssh", () => {
  const at = new Reachable("127.198.18.11");
  const guest = async (more: Partial<SshSessionSettings> = {}) =>
    (await at.reach(undefined, { secrets: ["s3cr3t", "line one\nline two"], ...more })).guest;
  const held = async () => {
    const it = await guest();
    at.box.hold("run-1", 60);
    return it;
  };

  describe("persistent commands", () => {
    const keep = { keep: true };
    const counting = `n=0; while read -r line; do [ "$line" != fail ] || { echo s3cr3t >&2; exit 3; }; echo "$((n += 1)) $line"; done`;

    it("answer all probes from one process, including concurrent ones", async () => {
      const it = await guest();
      equal(await it.probe(counting, "ä\n", keep), "1 ä\n");
      equal(await it.probe(counting, "b\n", keep), "2 b\n");
      deepEqual(await Promise.all(["c\n", "d\n"].map((line) => it.probe(counting, line, keep))), ["3 c\n", "4 d\n"]);
    });

    it("fail with secrets redacted, and restart for the next probe", async () => {
      const it = await guest();
      await rejects(it.probe(counting, "fail\n", keep), /exit code 3\): \[secret\]/);
      equal(await it.probe(counting, "a\n", keep), "1 a\n");
    });

    it("never give a probe the answer to another", async () => {
      const it = await guest();
      const twice = `while read -r line; do printf '%s\\n' "$line" unasked; done`;
      equal(await it.probe(twice, "a\n", keep), "a\n");
      await sleep(200);
      equal(await it.probe(twice, "b\n", keep), "b\n");
    });

    it("time out after a minute, and restart for the next probe", async () => {
      const it = await guest();
      const slow = `while read -r line; do [ "$line" != slow ] || sleep 2; echo "$line"; done`;
      await rejects(
        fast(() => it.probe(slow, "slow\n", keep)),
        /the command did not finish within 60 s$/,
      );
      equal(await it.probe(slow, "a\n", keep), "a\n");
    });

    it("end with their connection, and fail after it", async () => {
      const { guest: it, close } = await at.reach();
      const command = `${counting} # touch ${at.box.folder}/never`;
      await it.probe(command, "a\n", keep);
      ok(await leftIn(at.box.folder));
      close();
      for (let tries = 0; tries < 50 && (await leftIn(at.box.folder)); tries++) await sleep(100);
      equal(await leftIn(at.box.folder), false);
      await rejects(it.probe(command, "b\n", keep), /the connection was lost/);
    });
  });

  describe("commands", () => {
    it("return their output unchanged, including whitespace and large multibyte text", async () => {
      const it = await guest();
      equal(await it.probe("printf '  a\\n\\nb \\n'"), "  a\n\nb \n");
      equal(await it.probe("for i in $(seq 20000); do printf 'ä€😀'; done"), "ä€😀".repeat(20_000));
    });

    it("all succeed when more start at once than sshd allows sessions", async () => {
      const it = await guest();
      const numbers = Array.from({ length: 30 }, (_, index) => `${index}\n`);
      deepEqual(await Promise.all(numbers.map((number) => it.probe("sleep 0.3; cat", number))), numbers);
    });

    it("run in bash, and end at the first error, also of an unset variable or inside a pipe", async () => {
      const it = await guest();
      equal(await it.probe("[[ a == a ]] && echo $BASH | sed 's,.*/,,'"), "bash\n");
      for (const command of ["false; echo on", "echo $unset", "false | cat"])
        await rejects(it.probe(command), { name: "CommandFailed" }, command);
    });

    it("receive their complete stdin, which never appears on a command line", async () => {
      const it = await guest();
      const secret = `${"x".repeat(2_000_000)} 'é" $s3cr3t \\ \n`;
      equal(await it.probe("cat", secret), secret);
      equal(await it.probe("cat; ps -eo args | grep -c [s]3cr3t-in-argv || true", ""), "0\n");
      ok(at.sshd.commands.every((command) => !command.includes("s3cr3t") || command.includes("[s]3cr3t")));
    });

    it("do nothing if the connection drops during their stdin, because truncated input may mean something else", async () => {
      const it = await held();
      await it.write(join(at.box.folder, "file"), "new content");
      await it.run("tee /run/input >/dev/null", "DROP USER one, two;\n\n");
      const whole = () => [
        readFileSync(join(at.box.folder, "file"), "utf8"),
        readFileSync(join(at.box.folder, "run/input"), "utf8"),
      ];
      deepEqual(whole(), ["new content", "DROP USER one, two;\n\n"]);
      for (const command of at.sshd.commands.slice(-2))
        for (const arrived of ["", "DROP USER one"]) {
          const { exitCode, stderr } = await execa(...at.box.inside("/bin/sh", "-c", command), {
            input: arrived,
            reject: false,
          });
          deepEqual([exitCode, stderr], [1, "received incomplete input"]);
        }
      deepEqual(whole(), ["new content", "DROP USER one, two;\n\n"]);
      equal(readdirSync(at.box.folder).filter((name) => name.includes("file.")).length, 0);
    });

    it("are sent without delay (TCP_NODELAY)", async () => {
      const asked = mock.method(Socket.prototype, "setNoDelay");
      try {
        equal(await (await guest()).probe("echo done"), "done\n");
        deepEqual(
          asked.mock.calls.map(({ arguments: [noDelay], this: socket }) => [noDelay, (socket as Socket).remoteAddress]),
          [[true, at.address]],
        );
      } finally {
        asked.mock.restore();
      }
    });

    it("get end of file at once if they have no stdin", async () => equal(await (await guest()).probe("wc -c"), "0\n"));

    it("fail with the guest, the command, the exit code and the end of stderr", async () => {
      await rejects((await guest()).probe("echo one >&2; echo two >&2; exit 7"), {
        name: "CommandFailed",
        code: 7,
        message: "db-1: `echo one >&2; echo two >&2; exit 7` failed (exit code 7): one | two",
      });
    });

    it("redact secrets from the message, stderr and stack of a failure", async () => {
      await rejects(
        (await guest()).probe("echo 's3cr3t and line one\nline two' >&2; exit 1 # s3cr3t"),
        (error: CommandFailed) => {
          for (const text of [error.message, error.stderr, error.stack!])
            ok(!text.includes("s3cr3t") && !text.includes("line two"), text);
          equal(error.stderr, "[secret] and [secret]\n");
          return true;
        },
      );
    });

    it("need the run's lease only if they change something", async () => {
      const it = await guest();
      await rejects(it.run("touch /run/changed"), {
        code: 75,
        message: /^db-1: `touch \/run\/changed` failed .*this run no longer holds the lease of this guest$/,
      });
      await acquireLeases([it], "run-1", "test").then(async ({ release }) => {
        equal(await it.run("touch /run/changed; echo done"), "done\n");
        await release();
      });
      deepEqual(readdirSync(join(at.box.folder, "run")).sort(), ["changed", "datastores"]);
    });

    it("go through sudo unless the user is root, and read no start-up file, which might print", async () => {
      const it = await guest({ access: { ...at.session.access, user: "debian" } });
      await it.probe("true").catch(() => undefined);
      match(at.sshd.commands[0]!, /^sudo -n timeout 60 \/bin\/bash --norc -euo pipefail -c true$/);
    });

    it("report a dropped connection", async () => {
      const it = await guest();
      const slow = it.probe("sleep 30");
      setTimeout(() => at.sshd.cut(), 300);
      await rejects(slow, {
        name: "CommandFailed",
        code: null,
        message: /^db-1: `sleep 30` failed \(the connection was lost\)/,
      });
      await rejects(it.probe("true"), { name: "CommandFailed", code: null, message: /the connection was lost/ });
    });

    it("close the connection 30 s after their timeout if the guest cannot kill them", async () => {
      const it = await guest();
      const began = performance.now();
      await fast(() =>
        rejects(it.probe("trap '' TERM; sleep 20"), {
          name: "CommandFailed",
          code: null,
          message: /\(the connection was lost\): .*the command did not finish within 60 s$/,
        }),
      );
      ok(performance.now() - began < 5000);
    });

    it("report a connection that dropped between two commands, without crashing", async () => {
      const it = await guest();
      await it.probe("true");
      at.sshd.cut();
      await sleep(100);
      await rejects(it.probe("true"), { name: "CommandFailed", code: null, message: /the connection was lost/ });
    });
  });

  describe("followed output", () => {
    const follow = async (
      command: string,
      act: (told: string[]) => void = () => undefined,
      more: Partial<SshSessionSettings> = {},
    ) => {
      const told: string[] = [];
      const until = new AbortController();
      const { follow: over } = await at.reach(undefined, { secrets: ["s3cr3t"], ...more });
      const to = new Writable({
        write: (line: Buffer, _, done) => {
          told.push(line.toString());
          act(told);
          done();
        },
      });
      return { told, until, ended: over(command, to, until.signal) };
    };

    it("is written line by line as it comes, without secrets", async () => {
      const { told, ended } = await follow(
        "echo one; printf 'ä\\xf0\\x9f'; sleep 0.1; printf '\\x98\\x80\\n'; echo s3cr3t; printf end",
      );
      await ended;
      deepEqual(told, ["one\n", "ä😀\n", "[secret]\n", "end\n"]);
    });

    it("has the lines of a multi-line secret redacted, but not short words that resemble them", async () => {
      const key = newKey();
      const lines = key.trim().split("\n");
      ok(lines.length > 3);
      const { told, ended } = await follow(`cat <<'END'\n${key}key: ${lines[1]} ends\none two\nEND`, undefined, {
        secrets: [key, "one\ntwo words"],
      });
      await ended;
      deepEqual(told, [...lines.map(() => "[secret]\n"), "key: [secret] ends\n", "one two\n"]);
    });

    it("stops the command on the guest when it is aborted", async () => {
      let end = () => undefined as void;
      const { until, ended } = await follow(
        `echo begun; while sleep 0.1; do echo on; done; touch ${join(at.box.folder, "never")}`,
        ({ length }) => {
          if (length === 3) end();
        },
      );
      end = () => until.abort();
      await ended;
      for (let waited = 0; waited < 100 && (await leftIn(at.box.folder)); waited++) await sleep(20);
      equal(await leftIn(at.box.folder), false);
    });

    it("waits for a slow reader", async () => {
      const { follow: over } = await at.reach();
      let count = 0;
      await over(
        "seq 5000",
        new Writable({
          highWaterMark: 10,
          write: (_line, _, done) => {
            count += 1;
            setImmediate(done);
          },
        }),
        new AbortController().signal,
      );
      equal(count, 5000);
    });

    it("reports a failure like any other command", async () => {
      await rejects((await follow("echo one; echo s3cr3t >&2; exit 7")).ended, {
        name: "CommandFailed",
        code: 7,
        message: "db-1: `echo one; echo [secret] >&2; exit 7` failed (exit code 7): [secret]",
      });
    });

    it("reports a connection that drops before or during the command", async () => {
      const { ended } = await follow("echo one; sleep 30", () => at.sshd.cut());
      await rejects(ended, { name: "CommandFailed", code: null, message: /the connection was lost/ });
      const { follow: over } = await at.reach();
      at.sshd.cut();
      await sleep(100);
      await rejects(over("true", new Writable(), new AbortController().signal), {
        name: "CommandFailed",
        code: null,
        message: /the connection was lost/,
      });
    });
  });

  describe("write", () => {
    const file = (name = "file") => join(at.box.folder, name);

    it("creates a file with its content, mode and owner", async () => {
      const it = await held();
      equal(await it.write(file(), "a'b\"c\\d$e\n\n", { mode: "600", owner: "nobody:nogroup" }), true);
      const { mode, uid, gid } = statSync(file());
      deepEqual([readFileSync(file(), "utf8"), mode & 0o7777, uid, gid], ["a'b\"c\\d$e\n\n", 0o600, 65534, 65534]);
    });

    it("returns false and changes nothing if content, mode and owner already match", async () => {
      const it = await held();
      equal(await it.write(file(), "content"), true);
      const { ino } = statSync(file());
      equal(await it.write(file(), "content"), false);
      equal(statSync(file()).ino, ino);
      deepEqual(readdirSync(at.box.folder).sort(), ["file", "run"]);
      for (const [content, how] of [
        ["content", { mode: "0600" }],
        ["content", { mode: "0600", owner: "nobody:root" }],
        ["other", { mode: "0600", owner: "nobody:root" }],
      ] as const)
        equal(await it.write(file(), content, how), true, JSON.stringify(how));
    });

    it("repairs a mode that was changed by hand, and leaves no temporary file", async () => {
      const it = await held();
      await it.write(file(), "content", { mode: "600" });
      chmodSync(file(), 0o644);
      equal(await it.write(file(), "content", { mode: "600" }), true);
      equal(statSync(file()).mode & 0o777, 0o600);
      deepEqual(readdirSync(at.box.folder).sort(), ["file", "run"]);
    });

    it("replaces a file atomically", async () => {
      const it = await held();
      await it.write(file(), "old");
      const { ino } = statSync(file());
      await it.write(file(), "new");
      ok(statSync(file()).ino !== ino);
    });

    it("needs the lease, and never puts the content on a command line", async () => {
      const it = await guest();
      await rejects(it.write(file(), "s3cr3t"), { code: 75 });
      ok(!at.sshd.commands.join().includes("s3cr3t"));
      deepEqual(readdirSync(at.box.folder), ["run"]);
    });

    it("fails where it cannot write, and leaves nothing", async () => {
      await rejects((await held()).write(file("no/such/folder"), "x"), { name: "CommandFailed" });
      deepEqual(readdirSync(at.box.folder), ["run"]);
    });
  });
});
