"""What a node does while it is UP: it looks who else is, and ends when the database cannot go on."""

import time
from contextlib import suppress

from ..sql import parameters
from . import safety
from .leader import UNSAFE, Leader, NotLeading

LOOK_SECONDS = 0.5


def watch(leader: Leader) -> None:
    advanced = time.monotonic()
    while True:
        look(leader)
        if time.monotonic() - advanced > int(parameters.value_of(leader.catalog, "AdvanceAHMInterval")):
            advanced = time.monotonic()
            with suppress(NotLeading), leader.leading():
                advance_ahm(leader)
        time.sleep(LOOK_SECONDS)


def look(leader: Leader) -> None:
    node, catalog = leader.node, leader.catalog
    alive = leader.alive(catalog["up"])
    if len(alive) == len(catalog["up"]) and node.name in alive and node.state == "UP":
        if all(status["generation"] == catalog["generation"] for status in alive.values()):
            return
    with leader.lock:
        if node.catalog is not catalog:
            return
        if node.state == "SHUTDOWN" or node.name not in catalog["nodes"]:
            # The answer to the statement that asked for this is still on its way.
            time.sleep(LOOK_SECONDS)
            node.end("Shutdown complete. Exiting.")
        newer = [status for status in alive.values() if status["generation"] > catalog["generation"]]
        if any(status["up"].get(node.name) != node.run for status in newer):
            node.end("Shutting down: the other nodes have gone on without this one")
        if not safety.is_safe(catalog, alive):
            node.end(UNSAFE)
        next_leader = catalog["leader"] if catalog["leader"] in alive else min(alive)
        if next_leader == node.name and not newer:
            leader.go_on_with(alive)


def advance_ahm(leader: Leader) -> None:
    """Gives up history that is older than HistoryRetentionTime, but none while a node is down."""
    kept = int(parameters.value_of(leader.catalog, "HistoryRetentionTime"))
    old = [epoch for epoch, closed in leader.node.epochs() if closed < time.time() - kept]
    if kept >= 0 and not leader.down() and max(old, default=0) > leader.catalog["ahm"]:
        with leader.changing() as catalog:
            catalog["ahm"] = max(old)
