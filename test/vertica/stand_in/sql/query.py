"""SELECT: the tables that a query names are copied into a SQLite in memory, which answers it."""

import json
import re
import sqlite3
import time
from contextlib import closing
from typing import Any

from .. import places
from ..node.leader import Leader
from ..places import Json
from ..rules import Refusal, not_imitated, refusal
from . import functions, system, tables
from .text import Statement, items_of, outside_brackets, quoted

SCHEMAS = ("public", "v_catalog", "v_monitor")
# What SQLite has beside these, Vertica has not, or has otherwise.
SHARED_FUNCTIONS = (
    "count sum min max avg abs coalesce nullif ifnull lower upper length substr replace trim like".split()
)
WORDS = {"ilike": "regexp", "/": "* 1.0 /", "//": "/", "nvl": "ifnull", "current_user": "current_user_"}
SQLITE_ALONE = {"glob", "regexp", "match", "rowid", "collate", "sqlite_master", "sqlite_schema", "cast", "::"}
COMPARING = {
    "=",
    "<>",
    "!=",
    "<",
    ">",
    "<=",
    ">=",
    "is",
    "in",
    "like",
    "ilike",
    "between",
    "and",
    "or",
    "not",
    "exists",
}
AFTER_COLUMNS = {"from", "where", "union", "except", "intersect", "order", "limit", "group"}
DECLARED = {"int": "INTEGER", "float": "REAL", "varchar": "TEXT", "boolean": "BOOLEAN"}
KINDS = {bool: "boolean", int: "int", float: "float"}

sqlite3.register_converter("BOOLEAN", lambda stored: stored == b"1")


def select(leader: Leader, statement: Statement, client: Json) -> Json:
    tokens = without_schemas(statement.tokens)
    for token in set(tokens) & (SQLITE_ALONE | set(functions.NAMES)):
        raise not_imitated(f"{token} in a query")
    with closing(sqlite3.connect(":memory:", detect_types=sqlite3.PARSE_DECLTYPES)) as sqlite:
        named = {after for before, after in zip(tokens, tokens[1:]) if before in ("from", "join", ",")}
        truths = {column for name in named for column in load(sqlite, leader, name, client)}
        define_functions(sqlite, leader, client)
        try:
            cursor = sqlite.execute(translate(statement, tokens, truths))
            rows = [list(row) for row in cursor]
        except sqlite3.Error as error:
            raise explain(str(error), bool(named & set(system.TABLES))) from None
    return described(tokens, [column[0] for column in cursor.description], rows)


def without_schemas(tokens: list[str]) -> list[str]:
    def unqualified(found: re.Match[str]) -> str:
        schema, name = found.groups()
        if schema != (system.TABLES[name].schema if name in system.TABLES else "public"):
            raise refusal("no-such-table", name=f"{schema}.{name}")
        return name

    shape = re.sub(rf"\b({'|'.join(SCHEMAS)}) \. (\w+)", unqualified, " ".join(tokens))
    return re.sub(r"\bcurrent_user\b(?! \()", "current_user ( )", shape).split()


def load(sqlite: sqlite3.Connection, leader: Leader, name: str, client: Json) -> list[str]:
    """Copies the table of this name, if there is one. Gives the names of its boolean columns."""
    if name in leader.catalog["tables"]:
        table = tables.permitted(leader.catalog, client["user"], name, "select")
        columns = [[column["name"], column["type"]] for column in table["columns"]]
        rows = [json.loads(row[3]) for row in leader.read_table(table)] + client["written"].get(name, {}).get(
            "rows", []
        )
    elif name in system.TABLES:
        if client["user"] != leader.catalog["superuser"]:
            raise not_imitated("what other users than the superuser see in system tables")
        columns, rows = system.TABLES[name].columns, list(system.TABLES[name].rows(leader))
    else:
        return []
    sqlite.execute(f"CREATE TABLE `{name}` ({', '.join(f'`{column}` {DECLARED[kind]}' for column, kind in columns)})")
    sqlite.executemany(f"INSERT INTO `{name}` VALUES ({', '.join('?' * len(columns))})", rows)
    return [column for column, kind in columns if kind == "boolean"]


def is_like(pattern: str, value: str | None) -> bool | None:
    expression = re.escape(pattern).replace("%", ".*").replace("_", ".")
    return None if value is None else bool(re.fullmatch(expression, value, re.IGNORECASE | re.DOTALL))


def define_functions(sqlite: sqlite3.Connection, leader: Leader, client: Json) -> None:
    own: Json = {
        "version": places.version_text,
        "current_database": lambda: leader.catalog["name"],
        "current_user_": lambda: client["user"],
        "local_node_name": lambda: client["node"],
        "now": lambda: system.timestamp(time.time()),
        "repeat": lambda text, count: text * count,
        "regexp": is_like,
    }
    for name, function in own.items():
        sqlite.create_function(name, -1, function)
    sqlite.execute("PRAGMA case_sensitive_like = ON")

    def authorize(action: int, _table: Any, name: Any, *_: Any) -> int:
        unknown = action == sqlite3.SQLITE_FUNCTION and name not in own and name not in SHARED_FUNCTIONS
        return sqlite3.SQLITE_DENY if unknown or action == sqlite3.SQLITE_RECURSIVE else sqlite3.SQLITE_OK

    sqlite.set_authorizer(authorize)


def translate(statement: Statement, tokens: list[str], truths: set[str]) -> str:
    words = []
    for at, token in enumerate(tokens):
        if not token.startswith("$"):
            words.append(WORDS.get(token, token))
        elif at >= 2 and tokens[at - 2] in truths and tokens[at - 1] in ("=", "<>", "!="):
            words.append(str(tables.typed({"name": tokens[at - 2], "type": "boolean"}, statement.string(token))))
        else:
            words.append(quoted(statement.string(token)))
    return " ".join(words)


def explain(error: str, of_system_table: bool) -> Refusal:
    if found := re.fullmatch(r"no such table: (.*)", error):
        return refusal("no-such-table", name=found[1])
    if (found := re.fullmatch(r"no such column: (.*)", error)) and not of_system_table:
        return refusal("no-such-column", name=found[1])
    return not_imitated(f"this query ({error})")


def selected_items(tokens: list[str]) -> list[list[str]]:
    outer = outside_brackets(tokens)
    start = next((at + 1 for at, token in outer if token == "select"), len(tokens))
    end = next((at for at, token in outer if at >= start and token in AFTER_COLUMNS), len(tokens))
    return items_of([token for token in tokens[start:end] if token != "distinct"])


def described(tokens: list[str], names: list[str], rows: list[list[Any]]) -> Json:
    """Gives columns the names and types that Vertica gives them: to SQLite a comparison is a number."""
    items = selected_items(tokens)
    columns = []
    for at, name in enumerate(names):
        outer = {token for _, token in outside_brackets(items[at])} if len(items) == len(names) else set()
        if outer & (COMPARING | {"true", "false"}):
            for row in rows:
                row[at] = None if row[at] is None else bool(row[at])
        if not re.fullmatch(r"[a-z_]\w*", name):
            call = re.fullmatch(r"([a-z_]\w*?)_? \(.*\)", name)
            name = call[1] if call and len(outer) == 3 else "?column?"
        kinds = [KINDS.get(type(row[at]), "varchar") for row in rows if row[at] is not None]
        columns.append([name, kinds[0] if kinds else "varchar"])
    return {"tag": "SELECT", "columns": columns, "rows": rows}
