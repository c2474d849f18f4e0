"""Configuration parameters of the database and of its nodes."""

import re
from typing import Any, NamedTuple

from ..node.leader import Leader
from ..places import Json
from ..rules import not_imitated, refusal
from .request import NAMES, STRING, Form, Request
from .text import Statement


class Parameter(NamedTuple):
    default: str
    values: str = r"\d+"
    levels: str = "NODE, DATABASE"
    needs_restart: bool = False


KNOWN = {
    "ActivePartitionCount": Parameter("1"),
    "AdvanceAHMInterval": Parameter("180", levels="DATABASE"),
    "DatabaseHeartbeatInterval": Parameter("120", levels="DATABASE"),
    "EnableDataCollector": Parameter("1", "[01]"),
    "EncryptSpreadComm": Parameter("", "vertica|", "DATABASE", needs_restart=True),
    "HistoryRetentionTime": Parameter("0", r"-1|\d+", "DATABASE"),
    "HTTPServerPortOffset": Parameter("3010", needs_restart=True),
    "KeepAliveIdleTime": Parameter("0"),
    "LockTimeout": Parameter("300"),
    "MaxClientSessions": Parameter("50"),
    "MaxPartitionCount": Parameter("1024"),
    "RebalanceQueryStorageContainers": Parameter("1", "[01]"),
    "SecurityAlgorithm": Parameter("SHA512", "SHA512", "DATABASE"),
}


def name_of(written: str) -> str:
    for name in KNOWN:
        if name.lower() == written.lower():
            return name
    raise not_imitated(f"the configuration parameter {written}, if Vertica has it")


def setting_of(catalog: Json, name: str, node: str | None) -> tuple[str, str]:
    """A parameter's value, and the level that it comes from."""
    own = catalog["nodes"].get(node, {}).get("parameters", {})
    if name in own:
        return own[name], "NODE"
    return (
        (catalog["parameters"][name], "DATABASE") if name in catalog["parameters"] else (KNOWN[name].default, "DEFAULT")
    )


def value_of(catalog: Json, name: str, node: str | None = None) -> str:
    return setting_of(catalog, name, node)[0]


def current_of(catalog: Json, name: str, node: str, facts: Json) -> tuple[str, str]:
    """What a node works with. EncryptSpreadComm changes only when the whole database starts."""
    if name == "EncryptSpreadComm":
        return catalog["spread_encryption"], "DATABASE" if catalog["spread_encryption"] else "DEFAULT"
    return setting_of(facts["started_with"] if KNOWN[name].needs_restart else catalog, name, node)


def assign(catalog: Json, written: str, value: str | None, node: str | None) -> list[Json]:
    """Sets a parameter, or clears it with None. Gives the notices."""
    name = name_of(written)
    if node and node not in catalog["nodes"]:
        raise refusal("no-such-object", kind="Node", name=node)
    if node and "NODE" not in KNOWN[name].levels:
        raise refusal("parameter-level", name=name)
    settings = catalog["nodes"][node]["parameters"] if node else catalog["parameters"]
    if value is None:
        settings.pop(name, None)
    elif re.fullmatch(KNOWN[name].values, value):
        settings[name] = value
    else:
        raise refusal("invalid-value", value=value, name=name)
    return [refusal("parameter-restart", name=name).said] if KNOWN[name].needs_restart else []


def alter(request: Request) -> None:
    node = request["name"] if request["level"] == "node" else None
    if not node and request["name"] not in ("default", request.catalog["name"].lower()):
        raise refusal("no-such-object", kind="Database", name=request["name"])
    for name in request.names("cleared"):
        request.notices += assign(request.catalog, name, None, node)
    for setting in request.names("settings"):
        name, value = setting.split(" = ")
        request.notices += assign(request.catalog, name, request.statement.string(value), node)


def rows_of(catalog: Json, facts: Json) -> list[list[Any]]:
    """The table configuration_parameters: a row for ALL where the nodes agree, else one for each."""
    rows = []
    for name, known in KNOWN.items():
        each = {node: (current_of(catalog, name, node, facts[node]), setting_of(catalog, name, node)) for node in facts}
        agreed = set(each.values())
        for node, (now, later) in ({"ALL": agreed.pop()} if len(agreed) == 1 else each).items():
            values = [now[0], later[0], value_of(catalog, name), known.default]
            rows.append([node, name, *values, now[1], later[1], now[0] != later[0], known.levels, known.needs_restart])
    return rows


def current_here(leader: Leader, name: str, node: str) -> tuple[str, str]:
    facts = leader.each([node], "facts")
    if node not in facts:
        raise refusal("cluster-changed")
    return current_of(leader.catalog, name, node, facts[node])


def show(leader: Leader, statement: Statement, client: Json) -> Json | None:
    found = re.fullmatch(rf"show current ({NAMES})", statement.shape)
    if not found:
        return None
    names = list(KNOWN) if found[1] == "all" else [name_of(name) for name in found[1].split(" , ")]
    settings = {name: current_here(leader, name, client["node"]) for name in names}
    columns = [[name, "varchar"] for name in ("level", "name", "setting")]
    return {
        "tag": "SHOW",
        "columns": columns,
        "rows": [[level, name, value] for name, (value, level) in settings.items()],
    }


SETTING = rf"\w+ = (?:{STRING}|(?:- )?\d+)"
CHANGE = rf"(?:set (?:parameter )?(?P<settings>{SETTING}(?: , {SETTING})*)|clear (?:parameter )?(?P<cleared>{NAMES}))"
FORMS: list[Form] = [
    (rf"alter (?P<level>database) (?P<name>\w+) {CHANGE}", "ALTER DATABASE", alter),
    (rf"alter (?P<level>node) (?P<name>\w+) {CHANGE}", "ALTER NODE", alter),
]
