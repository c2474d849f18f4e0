"""What the function for a kind of statement is given."""

import re
from collections.abc import Callable
from dataclasses import dataclass, field

from ..node.leader import Leader
from ..places import Json
from ..rules import refusal
from .text import Statement

STRING = r"\$\d+"
NAMES = r"\w+(?: , \w+)*"


@dataclass
class Request:
    leader: Leader
    # A copy: what the function changes in it becomes the database's.
    catalog: Json
    client: Json
    statement: Statement
    found: re.Match[str]
    notices: list[Json] = field(default_factory=list)

    def __getitem__(self, group: str) -> str:
        """What a group of the pattern found: a string's value, or words, or "" for nothing."""
        part = self.found[group] or ""
        return self.statement.string(part) if re.fullmatch(STRING, part) else part

    def names(self, group: str) -> list[str]:
        return self[group].split(" , ") if self[group] else []

    def existing(self, kind: str, name: str) -> Json:
        """An object of the catalog, such as one of its "users"."""
        if name not in self.catalog[kind]:
            raise refusal("no-such-object", kind=KINDS[kind], name=name)
        return self.catalog[kind][name]

    def create(self, kind: str, name: str, value: Json) -> None:
        if name in self.catalog[kind]:
            raise refusal("object-exists", name=name)
        self.catalog[kind][name] = value


KINDS = {
    "users": "User",
    "records": "Authentication",
    "keys": "Key",
    "certificates": "Certificate",
    "nodes": "Node",
    "tables": "Table",
    "schemas": "Schema",
}

# The pattern of a statement's shape, the tag that answers it, and its function.
Form = tuple[str, str, Callable[[Request], None]]
