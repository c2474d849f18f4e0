"""A client's session. It keeps the rows that are not committed yet, and hands all else to the leader."""

import re
import select
import socket
import time
from typing import Any

from .. import wire
from ..places import Json
from ..rules import Refusal, not_imitated, refusal
from ..sql import tables
from ..sql.text import Statement, single_value
from . import channel, spread
from .member import Node

LEADER_SECONDS = 30
COLUMNS = r"(?: \( (?P<columns>\w+(?: , \w+)*) \))?"
INSERT = re.compile(rf"insert into (?:public \. )?(?P<table>\w+){COLUMNS} (?P<source>(?:values|select) .*)")
COPY = re.compile(
    rf"copy (?:public \. )?(?P<table>\w+){COLUMNS} from (?:local )?stdin(?: delimiter(?: as)? (?P<delimiter>\$\d+))?"
    r"(?P<abort> abort on error)?(?: direct)?(?P<open> no commit)?"
)
# These end no transaction, unlike all others.
READING = ("select", "with", "show")


class Session:
    def __init__(self, node: Node, peer: socket.socket, client: Json, autocommit: bool) -> None:
        self.node = node
        self.peer = peer
        self.client = client
        self.autocommit = autocommit
        self.began = False
        self.written: dict[str, Json] = {}

    def lead(self, task: str, **arguments: Any) -> Any:
        """Has the leader do something. It is asked again only when nothing can have happened."""
        deadline = time.monotonic() + LEADER_SECONDS
        while time.monotonic() < deadline:
            catalog = self.node.catalog
            address = catalog["nodes"][catalog["leader"]]["address"]
            if spread.ask([address], seconds=1):
                try:
                    answer = channel.call(address, "lead", task=task, **arguments)
                except channel.Lost:
                    break
                if answer["done"]:
                    return answer["value"]
            time.sleep(0.1)
        raise refusal("cluster-changed")

    def run(self, source: str) -> Json:
        statement = Statement(source)
        shape = statement.shape
        if re.fullmatch(r"(begin|start transaction|commit|end|rollback|abort)( work| transaction)?", shape):
            return self.mark_transaction(shape.split()[0])
        if found := re.fullmatch(r"set session autocommit to (on|off)", shape):
            self.autocommit = found[1] == "on"
            return {"tag": "SET"}
        if found := INSERT.fullmatch(shape):
            return self.insert(statement, found)
        if found := COPY.fullmatch(shape):
            return self.copy(statement, found)
        if not shape.startswith(READING):
            self.commit()
        result = self.execute(source)
        if "rebalancing" in result:
            self.await_rebalance(result)
        return result

    def execute(self, source: str) -> Json:
        return self.lead("execute", source=source, client={**self.client, "written": self.written})

    def mark_transaction(self, word: str) -> Json:
        self.began = word in ("begin", "start")
        if self.began:
            return {"tag": "BEGIN"}
        if word in ("commit", "end"):
            self.commit()
            return {"tag": "COMMIT"}
        self.written = {}
        return {"tag": "ROLLBACK"}

    def commit(self) -> None:
        written, self.written = self.written, {}
        if written:
            self.lead("commit", written=written)

    def keep(self, found: re.Match[str], rows: list[list[Any]], skip_bad: bool) -> int:
        table = tables.permitted(self.node.catalog, self.client["user"], found["table"], "insert")
        good = tables.typed_rows(table, found["columns"], rows, skip_bad)
        self.written.setdefault(found["table"], {"id": table["id"], "rows": []})["rows"] += good
        return len(good)

    def insert(self, statement: Statement, found: re.Match[str]) -> Json:
        count = self.keep(found, self.execute(statement.text_of(found["source"]))["rows"], skip_bad=False)
        if self.autocommit and not self.began:
            self.commit()
        return single_value("OUTPUT", count) | {"tag": "INSERT"}

    def copy(self, statement: Statement, found: re.Match[str]) -> Json:
        tables.permitted(self.node.catalog, self.client["user"], found["table"], "insert")
        delimiter = statement.string(found["delimiter"]) if found["delimiter"] else "|"
        data = self.receive_data()
        if "\\" in data:
            raise not_imitated("backslashes in the data of COPY")
        rows = [[value or None for value in line.split(delimiter)] for line in data.splitlines()]
        count = self.keep(found, rows, skip_bad=not found["abort"])
        if not found["open"]:
            self.commit()
        return single_value("Rows Loaded", count) | {"tag": "COPY"}

    def receive_data(self) -> str:
        self.peer.sendall(wire.message(b"G", bytes(3)))
        parts = []
        while (got := wire.receive(self.peer))[0] in (b"d", b"j"):
            parts.append(got[1])
            if got[0] == b"j":
                self.peer.sendall(wire.message(b"J"))
        if got[0] != b"c":
            raise ConnectionError("the client gave up its COPY")
        return b"".join(parts).decode(errors="replace")

    def await_rebalance(self, result: Json) -> None:
        """A rebalance in the foreground ends with its session."""
        while (progress := self.lead("progress"))["running"]:
            if select.select([self.peer], [], [], 0.2)[0]:
                self.lead("cancel")
                raise ConnectionError("the client has left")
        if progress["error"]:
            raise Refusal(progress["error"])
        if progress["generation"] != result["rebalancing"]:
            raise refusal("cluster-changed")
