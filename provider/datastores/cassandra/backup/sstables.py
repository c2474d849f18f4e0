"""Handles the files of a snapshot. In a backup, each table has the folder KEYSPACE/TABLE-ID."""

import re
import tempfile
import zlib
from pathlib import Path

import files
from commands import last_lines, run, running
from errors import Failure
from files import Json

# Indexes are built again after a restore. The table of contents lists their files, and is written again too.
LEFT_OUT = re.compile(r".*-SAI\+.*|.*-SI_.*|.*-TOC\.txt|manifest\.json|schema\.cql")
LIBRARIES = Path("/usr/share/cassandra")


def collect(data: Path, tag: str, target: Path) -> None:
    """Moves a snapshot's hard links into one folder."""
    for snapshot in data.glob(f"*/*/snapshots/{tag}"):
        table = snapshot.parent.parent
        for path in snapshot.iterdir():
            if path.is_file() and not LEFT_OUT.fullmatch(path.name):
                path.rename(files.make_folder(target / table.relative_to(data)) / path.name)


def check_digests(folder: Path) -> int:
    """Compares each data file with the checksum that Cassandra wrote for it. Returns the number of files."""
    paths = list(folder.glob("*/*/*-Data.db"))
    for path in paths:
        checksum = 0
        with path.open("rb") as file:
            while chunk := file.read(2**20):
                checksum = zlib.crc32(chunk, checksum)
        digest = path.with_name(path.name.replace("Data.db", "Digest.crc32"))
        if digest.exists() and int(digest.read_text()) != checksum:
            raise Failure(f"{path.relative_to(folder)} does not match its checksum")
        if not path.with_name(path.name.replace("Data.db", "Statistics.db")).exists():
            raise Failure(f"{path.relative_to(folder)} is incomplete")
    return len(paths)


def module_options() -> list[str]:
    """Returns the options with which the running server opens Java's modules. The loader needs the same."""
    pid = run(["systemctl", "show", "--property=MainPID", "--value", "cassandra"]).strip()
    if pid == "0":
        raise Failure("Cassandra is not running")
    command = Path("/proc", pid, "cmdline").read_text()
    return [f"{name}={value}" for name, value in re.findall(r"\0(--add-(?:opens|exports))[=\0]([^\0]+)", command)]


def load(options: Json, folder: Path) -> None:
    """
    Streams a table's files to the members that own their rows. It starts the class behind `sstableloader` from an
    argument file, because that script takes the password only on its command line.
    """
    login = options["logins"][0]
    jars = [*LIBRARIES.glob("lib/*.jar"), *LIBRARIES.glob("*.jar")]
    arguments = [
        *("-Xmx512m", "-XX:+UseSerialGC", "-Dlogback.configurationFile=/etc/cassandra/logback-tools.xml"),
        *(*module_options(), "-cp", ":".join(map(str, jars)), "org.apache.cassandra.tools.BulkLoader"),
        *("--no-progress", "--nodes", options["address"], "--conf-path", options["yaml"]),
        *("--username", login["name"], f"--password={login['password']}", str(folder)),
    ]
    with tempfile.NamedTemporaryFile("w", dir=files.RUNTIME) as file:
        file.write("\n".join(f'"{each}"' for each in arguments))
        file.flush()
        with running(["java", f"@{file.name}"]) as loader:
            is_failed = loader.wait() != 0
            # The loader skips a file that it cannot open, and still reports success.
            if is_failed or "Skipping file" in loader.messages():
                causes = "\n".join(line for line in loader.messages().splitlines() if not line.startswith("\t"))
                raise Failure(f"cannot load {folder.parent.name}/{folder.name}: {last_lines(causes)}")
