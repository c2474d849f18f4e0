"""How a node that was away gets what it missed from its buddies: INITIALIZING, RECOVERING, UP."""

import time

from ..places import Json
from ..rules import refusal
from . import channel, safety, spread
from .leader import Leader
from .member import Node
from .store import size_of

# How fast rows move in a recovery and a rebalance: slowly, so that little data take a time that a test can see.
BYTES_PER_SECOND = 256 << 10
SHORTEST_SECONDS = 0.5
TICK_SECONDS = 0.25


def missed_by(leader: Leader, name: str) -> Json:
    """On the leader: the `rows` that a node lacks, and for each layout the epoch `after` which they begin."""
    catalog = leader.catalog
    if name not in catalog["nodes"]:
        raise refusal("node-removed", node=name)
    survey = channel.call(leader.node.address_of(name), "survey")
    after, rows = {}, []
    for table, segment, holders in safety.segments_of(catalog):
        layout = table["layout"]
        after[layout["id"]] = safety.valid_epoch(catalog, survey) if layout["id"] in survey["held"] else 0
        if name in holders:
            rows += leader.read_segment(layout, segment, after[layout["id"]])
    position = {"epoch": leader.node.store.epoch, "epochs": leader.node.epochs()}
    return {"after": list(after.items()), "rows": rows, **position}


def measure(leader: Leader, name: str) -> int:
    return size_of(missed_by(leader, name)["rows"])


def admit(leader: Leader, name: str, run: str) -> None:
    """On the leader: gives a node its rows and makes it UP, with no commit in between."""
    missed = missed_by(leader, name)
    channel.call(leader.node.address_of(name), "restore", catalog=leader.catalog, missed=missed)
    leader.regroup({**leader.catalog["up"], name: run})


def recover(node: Node, running: dict[str, Json]) -> None:
    """On the node that returns. `running` has the statuses of the UP nodes, by their addresses."""
    status = next(iter(running.values()))
    if status["release"] != node.release:
        raise refusal("release-differs", own=node.release, other=status["release"])
    if node.catalog and node.catalog["id"] != status["id"]:
        raise refusal("other-database", node=node.name)
    leader = next((address for address, other in running.items() if other["name"] == other["leader"]), None)
    if not leader:
        return
    size = channel.call(leader, "lead", task="measure", name=node.name)
    if not size["done"]:
        return
    ticks = int((SHORTEST_SECONDS + size["value"] / BYTES_PER_SECOND) / TICK_SECONDS)
    node.state = "RECOVERING"
    node.log(f"Recovering {size['value']} bytes")
    for tick in range(ticks):
        node.recovery = {"completed": tick, "total": ticks}
        if leader not in spread.ask(running, node.status(), seconds=2):
            return
        time.sleep(TICK_SECONDS)
    node.recovery = {"completed": ticks, "total": ticks}
    channel.call(leader, "lead", task="admit", name=node.name, run=node.run)
