"""Licences. Their form is the stand-in's own: lines of `Name: value`."""

import re

from .places import Json
from .rules import refusal

FORM = re.compile(r"Licence for the stand-in for Vertica\nName: (?P<name>.+)\nNodes: (?P<nodes>\d+)\s*")


def licence_of(text: str) -> Json:
    found = FORM.fullmatch(text)
    if not found:
        raise refusal("licence-invalid")
    return {"name": found["name"], "nodes": int(found["nodes"])}


def read_licence(path: str) -> str:
    """The text of a valid licence."""
    try:
        with open(path, errors="replace") as file:
            text = file.read()
    except OSError:
        raise refusal("licence-unreadable", path=path) from None
    licence_of(text)
    return text


def check_node_count(licence: Json, count: int) -> None:
    if count > licence["nodes"]:
        raise refusal("licence-nodes", permitted=licence["nodes"], count=licence["nodes"])
