"""/opt/vertica/bin/vsql, without a terminal. Exit codes: 1 a fatal error, 2 no connection, 3 a script was stopped."""

import getopt
import os
import pwd
import re
import sys
from collections.abc import Iterator
from contextlib import closing

from .. import places
from ..places import Json
from ..rules import Refusal, not_imitated
from ..sql import text
from .client import Connection
from .display import aligned

LONG = {
    "command=": "c",
    "file=": "f",
    "dbname=": "d",
    "host=": "h",
    "port=": "p",
    "username=": "U",
    "password=": "w",
    "sslmode=": "m",
    "set=": "v",
    "variable=": "v",
    "field-separator=": "F",
    "no-align": "A",
    "tuples-only": "t",
    "no-vsqlrc": "X",
    "quiet": "q",
    "version": "V",
}
LOGIN = {"host": "h", "port": "p", "user": "U", "database": "d", "password": "w", "sslmode": "m"}
SSL_MODES = ("disable", "allow", "prefer", "require", "verify-ca", "verify-full")


def parse(arguments: list[str]) -> tuple[dict[str, str], dict[str, str]]:
    """The options by their letters, and the variables."""
    short = "".join(letter + ":" * name.endswith("=") for name, letter in LONG.items())
    try:
        given, words = getopt.gnu_getopt(arguments, short, list(LONG))
    except getopt.GetoptError as error:
        raise not_imitated(f"this use of vsql: {error}") from None
    letters = {f"--{name.rstrip('=')}": letter for name, letter in LONG.items()}
    pairs = [(letters.get(option, option[1]), value) for option, value in given]
    variables = dict(value.partition("=")[::2] for letter, value in pairs if letter == "v")
    return dict([*zip("dU", words), *pairs]), variables


def login_of(options: dict[str, str]) -> Json:
    login = {name: options.get(letter) or os.environ.get(f"VSQL_{name.upper()}", "") for name, letter in LOGIN.items()}
    mode = login["sslmode"].replace("_", "-") or "prefer"
    if mode not in SSL_MODES:
        raise not_imitated(f"the sslmode {mode}")
    return {**login, "sslmode": mode, "user": login["user"] or pwd.getpwuid(os.getuid()).pw_name}


def lines_of(result: Json, options: dict[str, str]) -> list[str]:
    if "columns" not in result:
        return [] if "q" in options else [result["tag"]]
    header = [name for name, _ in result["columns"]]
    rows = [[value or "" for value in row] for row in result["rows"]]
    count = f"({len(rows)} row{'' if len(rows) == 1 else 's'})"
    if "A" in options:
        lines = [options.get("F", "|").join(row) for row in [header, *rows]]
        return lines[1:] if "t" in options else [*lines, count]
    numbers = [at for at, (_, kind) in enumerate(result["columns"]) if kind in ("int", "float")]
    lines = aligned(header, rows, numbers, centred=True)
    return [*lines[2:], ""] if "t" in options else [*lines, count, ""]


class Script:
    def __init__(self, connection: Connection, options: dict[str, str], variables: dict[str, str]) -> None:
        self.connection = connection
        self.options = options
        self.variables = variables
        self.lines: Iterator[str] = iter(sys.stdin)
        self.place = ""

    def send(self, sql: str) -> bool:
        try:
            for result in self.connection.query(sql, self.copy_data):
                for notice in result["notices"]:
                    print(self.place + Refusal(notice).line(), file=sys.stderr)
                for line in lines_of(result, self.options):
                    print(line, flush=True)
        except Refusal as refused:
            print(self.place + refused.line(), file=sys.stderr)
            return False
        return True

    def copy_data(self) -> str:
        return "".join(iter(lambda: next(self.lines, "\\.").rstrip("\n") + "\n", "\\.\n"))

    def statements(self) -> Iterator[str]:
        """Each as soon as its line is read, for the data of a COPY follow it."""
        pending = ""
        for number, line in enumerate(self.lines, 1):
            self.place = f"vsql:{self.options['f']}:{number}: " if "f" in self.options else ""
            if line.startswith("\\") and not text.split(pending):
                if line.strip() == "\\q":
                    return
                self.run_command(line.split())
                continue
            pending += line
            if ";" in line and is_complete(pending):
                yield from text.split(pending)
                pending = ""
        yield from text.split(pending)

    def run_command(self, words: list[str]) -> None:
        if words[0] == "\\set" and len(words) == 3:
            self.variables[words[1]] = words[2]
        elif words[0] == "\\echo":
            print(*words[1:])
        else:
            raise not_imitated(f"the command {words[0]} of vsql")

    def run(self) -> int:
        if "c" in self.options:
            return 0 if self.send(self.options["c"]) else 1
        for statement in self.statements():
            filled = re.sub(r"'[^']*'|::|:(\w+)", lambda found: self.variables.get(found[1], found[0]), statement)
            if not self.send(filled) and self.variables.get("ON_ERROR_STOP", "off").lower() not in ("off", "0"):
                return 3
        return 0


def is_complete(script: str) -> bool:
    tokens = [token[0] for token in text.TOKEN.finditer(script) if not token["blank"]]
    return tokens[-1:] == [";"] and not {"'", "$"} & set(tokens)


def main(arguments: list[str]) -> int:
    options, variables = parse(arguments)
    if "V" in options:
        print(f"vsql version {places.release()}")
        return 0
    try:
        source = sys.stdin if options.get("f", "-") == "-" else open(options["f"])
    except OSError as error:
        print(f"{options['f']}: {error.strerror}", file=sys.stderr)
        return 1
    login = login_of(options)
    try:
        connection = Connection(login)
    except (Refusal, OSError) as error:
        said = error.line() if isinstance(error, Refusal) else f"could not connect to server: {error.strerror or error}"
        print(f"vsql: {said}", file=sys.stderr)
        return 2
    with closing(connection):
        script = Script(connection, options, variables)
        script.lines = iter(source)
        try:
            return script.run()
        except OSError:
            print("server closed the connection unexpectedly\nconnection to server was lost", file=sys.stderr)
            return 2
