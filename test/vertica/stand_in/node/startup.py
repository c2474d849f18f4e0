"""How a node comes UP: it joins the database where that runs, or starts it together with the others."""

import time
from contextlib import suppress

from ..places import Json
from ..rules import Refusal, refusal
from . import channel, recovery, safety, spread
from .leader import Leader
from .member import Node

# For so long a node waits for a database to join, or for those that start with it.
PATIENCE_SECONDS = 60


def come_up(node: Node, order: Json, epoch: str | None) -> None:
    """`order` has the addresses of all `nodes`, and of those that are `starting` the database now, by their names."""
    addresses = {*order["nodes"].values(), *(other["address"] for other in node.catalog.get("nodes", {}).values())}
    deciding = node.name == min(order["starting"], default=None)
    deadline = time.monotonic() + PATIENCE_SECONDS
    while node.state in ("INITIALIZING", "RECOVERING"):
        time.sleep(recovery.TICK_SECONDS)
        statuses = spread.ask(addresses, node.status(), seconds=1)
        running = {address: status for address, status in statuses.items() if status["state"] == "UP"}
        # A node that is named as UP is being told so just now.
        if any(status["up"].get(node.name) == node.run for status in running.values()):
            continue
        with suppress(channel.Lost):
            if running:
                recovery.recover(node, running)
                deadline = time.monotonic() + PATIENCE_SECONDS
            elif node.state == "RECOVERING":
                node.end("Recovery failed: the database is down")
            elif deciding and set(order["starting"].values()) <= set(statuses):
                decide(order["starting"], epoch)
            elif time.monotonic() > deadline:
                raise refusal("start-no-quorum", count=len(statuses))


def decide(starting: dict[str, str], epoch: str | None) -> None:
    """Has a node that is up to date start the database, or ends all that wait."""
    try:
        start = safety.plan_start(channel.call_each(starting, "survey", lambda _: {}), epoch)
    except Refusal as refused:
        others = {name: address for name, address in starting.items() if name != min(starting)}
        reason = str(refused)
        channel.call_each(others, "end", lambda _: {"reason": reason})
        raise
    channel.call(starting[min(start["up"])], "form", start=start)


def form(leader: Leader, start: Json) -> None:
    catalog = start["catalog"]
    encryption = catalog["parameters"].get("EncryptSpreadComm", "")
    catalog.update(clean=False, release=leader.node.release, spread_encryption=encryption)
    with leader.lock:
        leader.node.catalog = {**leader.catalog, "nodes": catalog["nodes"]}
        leader.regroup(start["up"], start)
