"""The program xtrabackup: MariaDB's, which copies the running server's data."""

import json
import os
import sys
from pathlib import Path

from .accounts import INNER
from .inner import OWN
from .options import option
from .places import HOME, SERVER

VERSIONS = {
    "8.0": "xtrabackup version 8.0.35-31 based on MySQL server 8.0.35 Linux (x86_64) (revision id: 55ec21d7)",
    "8.4": "xtrabackup version 8.4.0-1 based on MySQL server 8.4.0 Linux (x86_64) (revision id: stand-in)",
}
SAME = """backup prepare copy_back move_back target_dir stream parallel galera_info slave_info datadir incremental_dir
incremental_basedir extra_lsndir log_copy_interval tmpdir use_memory force_non_empty_directories""".split()
# How it would log in, which the stand-in does its own way, and what needs nothing.
NEEDLESS = """user password host port socket no_server_version_check defaults_file apply_log_only strict
register_redo_log_consumer""".split()


def main(arguments: list[str]) -> None:
    if "--version" in arguments or "-v" in arguments:
        print(VERSIONS[json.loads((HOME / "release.json").read_text())["series"]], file=sys.stderr)
        return
    given = [option(each.removeprefix("--")) for each in arguments]
    wrong = next((each for each in given if each.name not in (*SAME, *NEEDLESS)), None)
    if wrong:
        sys.exit(f"xtrabackup: [ERROR] The stand-in for PXC does not imitate --{wrong.name.replace('_', '-')}")
    names = {each.name for each in given}
    files = sorted(Path("/var/run/mysqld").glob(".stand-in.*/server.cnf"))
    if "backup" in names and not files:
        sys.exit("xtrabackup: [ERROR] Failed to connect to MySQL server: the server does not run")
    command = [f"--defaults-file={files[-1]}"] if files and "prepare" not in names else ["--no-defaults"]
    for each in given:
        if each.name in SAME:
            value = "" if each.value is None else f"={'mbstream' if each.name == 'stream' else each.value}"
            command.append(f"--{each.name.replace('_', '-')}{value}")
    if "backup" in names:
        command += [f"--user={OWN}", f"--password={INNER.decode()}"]
    if not names & {"datadir", "backup", "prepare"} and not files:
        command.append("--datadir=/var/lib/mysql")
    os.execv(SERVER / "bin/mariadb-backup", ["xtrabackup", *command])
