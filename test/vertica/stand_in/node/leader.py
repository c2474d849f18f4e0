"""What the leading node does. It orders all changes, one at a time, and each is on every UP node before it counts.

Vertica has no leader: Spread gives its messages one order. To a client both look the same.
"""

import copy
import json
import threading
import time
import zlib
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager

from ..places import Json
from ..rules import refusal
from . import catalog as catalogs
from . import channel, safety, spread
from .member import Node
from .store import Row, size_of

# What a write leaves free on a disk, for the catalog and the logs.
RESERVE_BYTES = 1 << 20
UNSAFE = "Shutting down: half or more of the nodes are down, or a segment has no copy that is up"


class NotLeading(Exception):
    """Another node leads. Nothing was done."""


def distribute(layout: Json, rows: list[Row]) -> dict[str, list[Row]]:
    """Gives rows, each its epoch and its JSON, to the nodes that keep their segment."""
    shares: dict[str, list[Row]] = {name: [] for name in layout["ring"]}
    for epoch, text in rows:
        segment = zlib.crc32(text.encode()) % len(layout["ring"])
        for name in safety.holders_of(layout, segment):
            shares[name].append([layout["id"], segment, epoch, text])
    return shares


class Leader:
    def __init__(self, node: Node) -> None:
        self.node = node
        self.lock = threading.RLock()
        self.statuses: dict[str, Json] = {}
        # The latest rebalance that this node led.
        self.rebalance: Json = {"running": False, "tables": {}}

    @property
    def catalog(self) -> Json:
        return self.node.catalog

    def each(self, names: Collection[str], action: str, arguments_of: Callable[[str], Json] = lambda _: {}) -> Json:
        return channel.call_each({name: self.node.address_of(name) for name in names}, action, arguments_of)

    def alive(self, runs: dict[str, str]) -> dict[str, Json]:
        """The statuses of those of the given processes that still run."""
        answers = spread.ask([self.node.address_of(name) for name in runs]).values()
        return {status["name"]: status for status in answers if runs.get(status["name"]) == status["run"]}

    @contextmanager
    def leading(self) -> Iterator[None]:
        """Within it nothing else changes the database, and all nodes that are called UP have just answered."""
        with self.lock:
            if self.node.state != "UP" or self.catalog["leader"] != self.node.name:
                raise NotLeading
            self.statuses = self.alive(self.catalog["up"])
            if len(self.statuses) < len(self.catalog["up"]):
                self.go_on_with(self.statuses)
            yield

    def go_on_with(self, names: Collection[str]) -> None:
        self.regroup({name: self.catalog["up"][name] for name in names})

    def regroup(self, runs: dict[str, str], start: Json | None = None) -> None:
        """Begins a generation in which these processes are UP and this node leads, or ends this node as unsafe.

        A commit that only some of them have was never acknowledged, and is taken back.
        """
        while True:
            statuses = self.alive(runs)
            # The clock keeps apart generations that began without knowing of each other.
            generation = max([time.time_ns() // 10**6, *(status["promised"] + 1 for status in statuses.values())])
            surveys = self.each(statuses, "promise", lambda _: {"generation": generation})
            known = [survey["catalog"] for survey in surveys.values()]
            catalog = copy.deepcopy(start["catalog"] if start else catalogs.newest([self.catalog, *known]))
            up = {name: runs[name] for name in surveys if name in catalog["nodes"]}
            for name in up:
                catalog["nodes"][name]["joined"] = True
            if self.node.name not in up or not safety.is_safe(catalog, up):
                self.node.end(UNSAFE)
            cut = start["epoch"] if start else min(surveys[name]["epoch"] for name in up)
            catalog.update(generation=generation, up=up, leader=self.node.name)
            catalog["cuts"].append([generation, cut])
            for table in catalog["tables"].values():
                table["born"] = min(table["born"], cut)
            adopted = self.each(up, "adopt", lambda _: {"catalog": catalog})
            self.node.log(f"Nodes that are UP: {', '.join(adopted)}")
            if len(adopted) == len(up):
                return
            runs = {name: runs[name] for name in adopted}

    def tell_all(self, action: str, arguments_of: Callable[[str], Json]) -> None:
        up = self.catalog["up"]
        told = self.each(up, action, arguments_of)
        if len(told) < len(up):
            self.regroup({name: up[name] for name in told})

    @contextmanager
    def changing(self) -> Iterator[Json]:
        """Gives a copy of the catalog, which becomes that of all nodes unless a refusal is raised."""
        catalog = copy.deepcopy(self.catalog)
        yield catalog
        catalog["version"] += 1
        self.tell_all("adopt", lambda _: {"catalog": catalog})

    def check_room(self, shares: dict[str, list[Row]]) -> None:
        """Rows are written twice: to SQLite's log, then to their place."""
        for name, status in self.statuses.items():
            if shares.get(name) and status["free"] < 2 * size_of(shares[name]) + RESERVE_BYTES:
                raise refusal("disk-full", path=self.catalog["nodes"][name]["data"], node=name)

    def commit(self, written: dict[str, Json]) -> None:
        """`written` has for each table's name its `id` and the new `rows`."""
        epoch = self.node.store.epoch + 1
        shares: dict[str, list[Row]] = {name: [] for name in self.catalog["nodes"]}
        for name, new in written.items():
            table = self.catalog["tables"].get(name)
            if not table or table["id"] != new["id"]:
                raise refusal("no-such-table", name=name)
            for holder, rows in distribute(table["layout"], [[epoch, json.dumps(row)] for row in new["rows"]]).items():
                shares[holder] += rows
        self.check_room(shares)
        order = {"generation": self.catalog["generation"], "epoch": epoch, "closed": time.time()}
        self.tell_all("commit", lambda name: {**order, "rows": shares[name]})

    def read_segment(self, layout: Json, segment: int, after: int) -> list[Row]:
        for name in safety.holders_of(layout, segment):
            if name not in self.catalog["up"]:
                continue
            try:
                return channel.call(
                    self.node.address_of(name), "read", layout=layout["id"], segment=segment, after=after
                )
            except channel.Lost:
                self.go_on_with(set(self.catalog["up"]) - {name})
        self.node.end(UNSAFE)

    def read_table(self, table: Json) -> list[Row]:
        layout = table["layout"]
        return [row for segment in range(len(layout["ring"])) for row in self.read_segment(layout, segment, 0)]

    def down(self) -> list[str]:
        return [name for name in self.catalog["nodes"] if name not in self.catalog["up"]]
