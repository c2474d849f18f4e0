"""The program mysqld. It becomes MariaDB's server, after a helper has begun that keeps its log and opens its door."""

import ctypes
import json
import os
import pwd
import shutil
import signal
import subprocess
import sys
import threading
from pathlib import Path

from . import data, door, options
from .carry import Plan, listening
from .log import Log, now, spoken
from .options import Wrong
from .places import HOME, SERVER
from .sql import Refused, statements
from .translate import one
from .variables import Settings

RELEASE = HOME / "release.json"
RUN = Path("/var/run/mysqld")


def main(arguments: list[str]) -> None:
    release = json.loads(RELEASE.read_text())
    about = f"/usr/sbin/mysqld  Ver {release['version']} for Linux on x86_64 ({release['comment']})"
    if "--version" in arguments or "-V" in arguments:
        print(about)
        return
    log = Log(None)
    try:
        values = options.read([each for each in arguments if each not in ("--verbose", "--help")], release["series"])
        plan = Plan(values, release, set((HOME / "carried.txt").read_text().split()))
        if "--help" in arguments:
            helped(plan, about)
        elif "validate_config" in values:
            plan.lines(RUN)
        else:
            become(values.get("user"))
            log = Log(plan.path("log_error", "") if values.get("log_error") else None)
            run(plan, log)
    except Wrong as wrong:
        for line in str(wrong).splitlines():
            log.write(f"{now()} 0 {line}" if line.startswith("[") else line)
        if str(wrong).startswith("["):
            log.write(f"{now()} 0 [ERROR] [MY-010119] [Server] Aborting")
        sys.exit(1)


def helped(plan: Plan, about: str) -> None:
    """`--verbose --help`, from which scripts learn the data folder."""
    print(f"{about}\n\nVariables (--variable-name=value)")
    print(f"{'and boolean options {FALSE|TRUE}':60} Value (after reading options)")
    print("-" * 60, "-" * 13)
    given = {**plan.values, "datadir": f"{plan.data}/", "socket": plan.path("socket", "/var/run/mysqld/mysqld.sock")}
    for name, (kinds, default) in plan.judge.known.items():
        if "o" in kinds:
            print(f"{name.replace('_', '-'):60} {given.get(name) or default or '(No default value)'}")


def become(user: str | None) -> None:
    if os.geteuid() != 0:
        return
    if not user:
        text = 'Fatal error: Please read "Security" section of the manual to find out how to run mysqld as root!'
        raise Wrong(f"[ERROR] [MY-010123] [Server] {text}")
    entry = pwd.getpwnam(user)
    os.initgroups(user, entry.pw_gid)
    os.setgid(entry.pw_gid)
    os.setuid(entry.pw_uid)


def run(plan: Plan, log: Log) -> None:
    os.umask(0o007)
    if "initialize" in plan.values or "initialize_insecure" in plan.values:
        initialize(plan, log)
        return
    if not (plan.data / "mysql").is_dir() and not plan.clustered:
        text = f"Failed to set datadir to '{plan.data}/' (OS errno: 2 - No such file or directory)"
        raise Wrong(f"[ERROR] [MY-013276] [Server] {text}")
    # Percona's transfer script refuses to reuse its temporary directory.
    if plan.clustered and (plan.data / "sst-xb-tmpdir").exists():
        raise Wrong(f"[ERROR] [MY-000000] [WSREP-SST] {plan.data}/sst-xb-tmpdir is left from an earlier transfer.")
    data.need_old(plan.data, plan.release["version"])
    data.complete(plan.data, plan.release["version"])
    folder = own_folder()
    file = folder / "server.cnf"
    file.write_text("\n".join(plan.lines(folder)) + "\n")
    os.environ["PATH"] = f"{SERVER}/bin:/usr/sbin:/usr/bin:/sbin:/bin"
    command = [str(SERVER / "sbin/mysqld"), f"--defaults-file={file}"]
    if "wsrep_recover" in plan.values:
        sys.exit(recover(command, plan, log, folder))
    for name in ("wsrep_new_cluster", "wsrep_start_position"):
        if name in plan.values:
            value = plan.values[name]
            command.append(f"--{name.replace('_', '-')}" + (f"={value}" if name != "wsrep_new_cluster" else ""))
    if plan.values.get("init_file"):
        command.append(f"--init-file={first_statements(plan, folder)}")
    reading, writing = os.pipe()
    if os.fork() == 0:
        os.close(writing)
        os.setsid()
        # Else there would seem to be two servers.
        ctypes.CDLL(None).prctl(15, b"stand-in", 0, 0, 0)
        Helper(plan, log, folder).follow(reading)
        os._exit(0)
    os.close(reading)
    os.dup2(writing, 2)
    os.close(writing)
    os.execv(command[0], ["/usr/sbin/mysqld", *command[1:]])


def own_folder() -> Path:
    """Where this server's MariaDB listens. Those of servers that ended in an instant go."""
    place = RUN if os.access(RUN, os.W_OK) else Path("/tmp")
    for old in place.glob(".stand-in.*"):
        if not Path(f"/proc/{old.suffix[1:]}").exists():
            shutil.rmtree(old, ignore_errors=True)
    folder = place / f".stand-in.{os.getpid()}"
    folder.mkdir(mode=0o700, exist_ok=True)
    return folder


def initialize(plan: Plan, log: Log) -> None:
    version = plan.release["version"]
    starting = f"/usr/sbin/mysqld (mysqld {version}) initializing of server in progress as process {os.getpid()}"
    log.write(f"{now()} 0 [System] [MY-013169] [Server] {starting}")
    if any(plan.data.iterdir()):
        text = "--initialize specified but the data directory has files in it. Aborting."
        log.write(f"{now()} 0 [ERROR] [MY-010457] [Server] {text}")
        text = f"The designated data directory {plan.data}/ is unusable."
        raise Wrong(f"[ERROR] [MY-013236] [Server] {text} You can remove all files that the server added to it.")
    password = data.new_password() if "initialize" in plan.values else ""
    data.create(plan.data, password.encode())
    data.complete(plan.data, version)
    if password:
        text = f"[Note] [MY-010454] [Server] A temporary password is generated for root@localhost: {password}"
    else:
        text = (
            "[Warning] [MY-010453] [Server] root@localhost is created with an empty password ! "
            "Please consider switching off the --initialize-insecure option."
        )
    log.write(f"{now()} 6 {text}")
    if plan.values.get("init_file"):
        do_first(plan)


def do_first(plan: Plan) -> None:
    """Does the statements of `init_file` on new data, by a server that nobody else reaches."""
    folder = own_folder()
    file = folder / "server.cnf"
    file.write_text("\n".join(plan.lines(folder)) + "\n")
    first = first_statements(plan, folder)
    first.write_text(first.read_text() + "SHUTDOWN;\n")
    command = [str(SERVER / "sbin/mysqld"), f"--defaults-file={file}", "--skip-networking", f"--init-file={first}"]
    subprocess.run(command, stderr=subprocess.DEVNULL, timeout=120, check=False)
    shutil.rmtree(folder, ignore_errors=True)


def recover(command: list[str], plan: Plan, log: Log, folder: Path) -> int:
    """Says up to where the data go."""
    command = [*command, "--wsrep-recover"]
    done = subprocess.run(command, stderr=subprocess.PIPE, text=True, errors="replace", check=False)
    for line in done.stderr.splitlines():
        text = spoken(line, plan.release, "")
        if text:
            log.write(text)
    shutil.rmtree(folder, ignore_errors=True)
    return done.returncode


class Early:
    """What a file of first statements may ask: nothing of a server that does not run yet."""

    number, user, account_host, database, strict = 80099, "root", "localhost", "", "DISABLED"
    default_plugin, expired = "caching_sha2_password", False

    def __init__(self, settings: Settings):
        self.settings, self.plugins = settings, {"caching_sha2_password"}

    def accounts(self) -> dict:
        return {}

    def forget(self) -> None:
        """It keeps nothing."""

    def has_plugin(self, name: str) -> bool:
        return name in self.plugins


def first_statements(plan: Plan, folder: Path) -> Path:
    """`init_file`, translated, a statement a line."""
    session = Early(Settings(plan.release["series"], plan.carried, plan.seen()))
    file = folder / "init.sql"
    try:
        text = Path(plan.values["init_file"]).read_text()
        lines = [one(each, session).replace("\n", " ") for each in statements(text)]
    except (Refused, OSError) as failed:
        raise Wrong(f"[ERROR] [MY-010455] [Server] Failed to bootstrap the init file: {failed}") from failed
    file.write_text("".join(f"{line};\n" for line in lines))
    return file


class Helper:
    """Lives as long as the server, whose standard error it reads."""

    def __init__(self, plan: Plan, log: Log, folder: Path):
        self.plan, self.log, self.folder = plan, log, folder
        self.file = plan.path("socket", "/var/run/mysqld/mysqld.sock")

    def follow(self, reading: int) -> None:
        for ignored in (signal.SIGTERM, signal.SIGHUP, signal.SIGINT):
            signal.signal(ignored, signal.SIG_IGN)
        where = f"socket: '{self.file}'  port: {self.plan.port}"
        with os.fdopen(reading, errors="replace") as lines:
            for line in lines:
                text = spoken(line.rstrip("\n"), self.plan.release, where)
                if text and "[MY-010931]" in text:
                    self.open()
                if text:
                    self.log.write(text)
        for each in (self.file, f"{self.file}.lock"):
            Path(each).unlink(missing_ok=True)
        shutil.rmtree(self.folder, ignore_errors=True)

    def open(self) -> None:
        try:
            # A state transfer has taken all files but the data.
            data.complete(self.plan.data, self.plan.release["version"])
            file = self.plan.data / "mysqld-auto.cnf"
            settings = Settings(self.plan.release["series"], set(), self.plan.seen(), file)
            settings.own["server_uuid"] = (self.plan.data / "auto.cnf").read_text().split("=")[1].strip()
            native = settings.version == "8.0" or options.is_on(self.plan.values.get("mysql_native_password", "0"))
            house = door.House(f"{self.folder}/server.sock", settings, str(self.plan.data), native)
            if self.learned(house, settings):
                self.serve(house, settings)
        except Exception as failed:
            self.log.write(f"{now()} 0 [ERROR] [MY-000000] [Server] The stand-in cannot open its door: {failed!r}")
            threading.Thread(target=os.kill, args=(os.getppid(), signal.SIGTERM)).start()

    def learned(self, house: door.House, settings: Settings) -> bool:
        """Which variables MariaDB has. It may have ended already, as first statements can ask."""
        try:
            for scope in ("GLOBAL", "SESSION"):
                settings.carried |= {row[0].lower() for row in house.inner.ask(f"SHOW {scope} VARIABLES")}
            return True
        except (FileNotFoundError, ConnectionRefusedError):
            return False

    def serve(self, house: door.House, settings: Settings) -> None:
        self.reapply(house, settings)
        Path(self.file).unlink(missing_ok=True)
        off = options.is_on(self.plan.values.get("skip_networking", "0"))
        addresses = [] if off else listening(self.plan.values.get("bind_address", "*"))
        door.listen(house, self.file, addresses, self.plan.port)
        os.chmod(self.file, 0o777)

    def reapply(self, house: door.House, settings: Settings) -> None:
        """What SET PERSIST wrote before."""
        for name, value in settings.persisted().items():
            behind = settings.behind(name)
            if behind:
                house.inner.ask(f"SET GLOBAL {behind} = {value if value.isdigit() else repr(value)}")
            else:
                settings.own[name] = value
