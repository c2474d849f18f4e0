"""Users' tables: their columns, who may use them, and which values fit."""

import re
from typing import Any

from ..node import rebalance, safety
from ..places import Json
from ..rules import Refusal, not_imitated, refusal
from .request import NAMES, Form, Request
from .text import items_of

TYPES = {
    **dict.fromkeys(["int", "integer", "bigint", "smallint", "int8"], "int"),
    **dict.fromkeys(["varchar", "timestamp", "timestamptz"], "varchar"),
    "float": "float",
    "boolean": "boolean",
}
DEFAULT_LENGTH = 80
TRUTHS = {"t": True, "true": True, "1": True, "f": False, "false": False, "0": False}
COLUMN = re.compile(r"(?P<name>\w+) (?P<type>\w+)(?: \( (?P<length>\d+) \))?(?P<required>(?: not null| primary key)*)")
TABLE = r"(?:public \. )?(?P<name>\w+)"


def column_of(tokens: list[str]) -> Json:
    found = COLUMN.fullmatch(" ".join(tokens))
    if not found or found["type"] not in TYPES:
        raise not_imitated(f"this column: {' '.join(tokens)}")
    length = int(found["length"] or DEFAULT_LENGTH)
    return {"name": found["name"], "type": TYPES[found["type"]], "length": length, "required": bool(found["required"])}


def schema_of(table: str) -> str:
    return table.split("__")[0] if "__" in table else "public"


def create(request: Request) -> None:
    catalog, user = request.catalog, request.client["user"]
    schema = schema_of(request["name"])
    if schema == "public":
        may_create = bool({user, "public"} & set(catalog["creators"]))
    else:
        may_create = {"usage", "create"} <= set(request.existing("schemas", schema)["grants"].get(user, []))
    if user != catalog["superuser"] and not may_create:
        raise refusal("no-privilege", what=f"schema {schema}")
    if request["optional"] and request["name"] in catalog["tables"]:
        return
    layout = rebalance.new_layout(catalog, catalog["k"] + 1)
    columns = [column_of(item) for item in items_of(request["columns"].split())]
    table = {"id": layout["id"], "columns": columns, "owner": user, "grants": {}, "layout": layout}
    # No row of it has an epoch up to `born`.
    request.create("tables", request["name"], {**table, "born": request.leader.node.store.epoch})
    if not safety.is_safe(catalog, catalog["up"]):
        raise refusal("nodes-down", nodes=", ".join(request.leader.down()))


def drop(request: Request) -> None:
    if not request["optional"] or request["name"] in request.catalog["tables"]:
        permitted(request.catalog, request.client["user"], request["name"], "drop")
        del request.catalog["tables"][request["name"]]


def change_owner(request: Request) -> None:
    request.existing("users", request["owner"])
    request.existing("tables", request["name"])["owner"] = request["owner"]


def grantees_of(request: Request) -> list[str]:
    for user in set(request.names("users")) - {"public"}:
        request.existing("users", user)
    return request.names("users")


def grant(request: Request) -> None:
    rights = ["select", "insert"] if request["rights"].startswith("all") else request.names("rights")
    grants = request.existing("tables", request["name"])["grants"]
    for user in grantees_of(request):
        grants[user] = sorted({*grants.get(user, []), *rights})


def grant_schema(request: Request) -> None:
    users = grantees_of(request)
    if request["rights"] != "usage":
        request.catalog["creators"] += users


def permitted(catalog: Json, user: str, name: str, right: str) -> Json:
    """The table, if the user has this right to it."""
    table = catalog["tables"].get(name)
    if not table:
        raise refusal("no-such-table", name=name)
    rights = [*table["grants"].get(user, []), *table["grants"].get("public", [])]
    if schema := catalog["schemas"].get(schema_of(name)):
        rights += schema["grants"].get(user, [])
        if user != catalog["superuser"] and "usage" not in rights:
            raise refusal("no-privilege", what=f"schema {schema_of(name)}")
    if user not in (catalog["superuser"], table["owner"]) and right not in rights:
        raise refusal("no-privilege", what=f"relation {name}")
    return table


def typed(column: Json, value: Any) -> Any:
    try:
        if value is None and not column["required"]:
            return None
        if value is not None and column["type"] == "varchar" and len(str(value).encode()) <= column["length"]:
            return str(value)
        convert: Json = {"int": int, "float": float, "boolean": lambda truth: TRUTHS[str(truth).lower()]}
        return convert[column["type"]](value)
    except (KeyError, TypeError, ValueError):
        raise refusal("value-unfit", column=column["name"]) from None


def typed_rows(table: Json, named: str | None, rows: list[list[Any]], skip_bad: bool) -> list[list[Any]]:
    """Rows with values for the `named` columns become whole rows of the table."""
    all_names = [column["name"] for column in table["columns"]]
    names = named.split(" , ") if named else all_names
    for name in set(names) - set(all_names):
        raise refusal("no-such-column", name=name)
    good = []
    for row in rows:
        try:
            if len(row) != len(names):
                raise refusal("value-unfit", column=names[-1])
            values = dict(zip(names, row))
            good.append([typed(column, values.get(column["name"])) for column in table["columns"]])
        except Refusal:
            if not skip_bad:
                raise
    return good


FORMS: list[Form] = [
    (
        rf"create table (?P<optional>if not exists )?{TABLE} \( (?P<columns>.+?) \)"
        rf"(?: order by {NAMES})?(?: segmented by hash \( {NAMES} \) all nodes)?",
        "CREATE TABLE",
        create,
    ),
    (rf"alter table {TABLE} owner to (?P<owner>\w+)", "ALTER TABLE", change_owner),
    (rf"drop table (?P<optional>if exists )?{TABLE}(?: cascade)?", "DROP TABLE", drop),
    (
        rf"grant (?P<rights>all(?: privileges)?|(?:usage|create)(?: , (?:usage|create))?) on schema public"
        rf" to (?P<users>{NAMES})",
        "GRANT PRIVILEGE",
        grant_schema,
    ),
    (
        rf"grant (?P<rights>all(?: privileges)?|(?:select|insert)(?: , (?:select|insert))?) on (?:table )?{TABLE}"
        rf" to (?P<users>{NAMES})",
        "GRANT PRIVILEGE",
        grant,
    ),
]
