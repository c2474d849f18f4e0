"""Tries the rules on a server that is none: reads JSON objects, one a line, and prints what each gives.

An object has a `version`, and either a `statement` or `options`, the lines of a section [mysqld]. With `--rules` it
prints the table of rules.
"""

import json
import sys
import tempfile
from pathlib import Path

from .accounts import Account
from .options import Wrong, read
from .passwords import hashed
from .places import known
from .rules import TABLE
from .sql import Refused, missing
from .translate import one
from .variables import Settings


class Session:
    number, user, account_host, database, expired = 80099, "root", "localhost", "shop", False
    default_plugin = "caching_sha2_password"

    def __init__(self, version: str, strict: str):
        names = {name for name, (kinds, _) in known(version).items() if "v" in kinds and not name.startswith("pxc_")}
        own = {"version": f"{version}.0-1.1", "pxc_strict_mode": strict}
        file = Path(tempfile.gettempdir()) / "stand-in-has-no-such-file"
        self.settings, self.strict, self.plugins = Settings(version, names, own, file), strict, set()

    def accounts(self) -> dict[tuple[str, str], Account]:
        stored = hashed(b"one", b"twenty bytes of salt")
        return {("t", "%"): Account(stored=stored), ("s", "localhost"): Account(), ("root", "localhost"): Account()}

    def has_plugin(self, name: str) -> bool:
        return name in ("caching_sha2_password", *self.plugins) or (
            name == "mysql_native_password" and self.settings.version == "8.0"
        )

    def table(self, _database: str, name: str) -> tuple[str, bool]:
        return ("MyISAM" if name == "myisam" else "InnoDB", name != "keyless")

    def forget(self) -> None:
        """It keeps nothing."""

    def is_super(self) -> bool:
        return True

    def ask(self, sql: str):
        raise missing(sql)


def tried(trial: dict) -> str:
    if "options" in trial:
        with tempfile.NamedTemporaryFile("w", suffix=".cnf") as file:
            file.write(f"[mysqld]\n{trial['options']}\n")
            file.flush()
            read([f"--defaults-file={file.name}"], trial["version"])
        return ""
    return one(trial["statement"], Session(trial["version"], trial.get("strict", "ENFORCING")))


if __name__ == "__main__":
    if sys.argv[1:] == ["--rules"]:
        sys.exit(print(json.dumps(TABLE)))
    for line in sys.stdin:
        try:
            print(json.dumps(tried(json.loads(line))), flush=True)
        except (Refused, Wrong) as refused:
            print(json.dumps(str(refused)), flush=True)
