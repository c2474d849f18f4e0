"""Moves the tables, one after another, onto all nodes that are not ephemeral. A table that has moved stays so."""

import secrets
import threading
import time

from ..places import Json
from ..rules import Refusal, refusal
from .leader import Leader, NotLeading, distribute
from .recovery import BYTES_PER_SECOND, SHORTEST_SECONDS, TICK_SECONDS


def new_layout(catalog: Json, copies: int) -> Json:
    ring = [name for name, node in sorted(catalog["nodes"].items()) if node["joined"] and not node["ephemeral"]]
    if len(ring) < 2 * catalog["k"] + 1:
        raise refusal("too-few-nodes", k=catalog["k"], needed=2 * catalog["k"] + 1, count=len(ring))
    return {"id": secrets.randbits(47) + 1, "ring": ring, "copies": min(copies, len(ring))}


def start(leader: Leader, copies: int | None = None) -> None:
    """Without `copies` each table keeps as many as it has."""
    if leader.down():
        raise refusal("rebalance-nodes-down")
    if leader.rebalance["running"]:
        raise refusal("rebalance-running")
    usage = [row for rows in leader.each(leader.catalog["up"], "usage").values() for row in rows]
    tables = {}
    for name, table in leader.catalog["tables"].items():
        old = table["layout"]
        new = new_layout(leader.catalog, copies or old["copies"])
        if (new["ring"], new["copies"]) != (old["ring"], old["copies"]):
            size = sum(size for layout, _, _, size in usage if layout == old["id"])
            tables[name] = {"id": table["id"], "layout": new, "bytes": size, "share": 0.0}
    leader.rebalance = {"running": True, "tables": tables, "generation": leader.catalog["generation"], "error": None}
    threading.Thread(target=run, args=[leader, leader.rebalance], daemon=True).start()


def run(leader: Leader, task: Json) -> None:
    try:
        for name, move in task["tables"].items():
            ticks = int((SHORTEST_SECONDS + move["bytes"] / BYTES_PER_SECOND) / TICK_SECONDS)
            for tick in range(ticks):
                move["share"] = tick / ticks
                time.sleep(TICK_SECONDS)
                check_undisturbed(leader, task)
            with leader.leading():
                switch(leader, task, name)
            move["share"] = 1.0
    except (Refusal, NotLeading) as error:
        task["error"] = (error if isinstance(error, Refusal) else refusal("cluster-changed")).said
        leader.node.log(f"Rebalance failed: {task['error']['message']}")
    finally:
        task["running"] = False


def check_undisturbed(leader: Leader, task: Json) -> None:
    if not task["running"] or leader.catalog["generation"] != task["generation"]:
        raise refusal("cluster-changed")


def switch(leader: Leader, task: Json, name: str) -> None:
    """The new copies are on every disk before the old ones go, so the disks must have room for both."""
    check_undisturbed(leader, task)
    table, layout = leader.catalog["tables"].get(name), task["tables"][name]["layout"]
    if not table or table["id"] != task["tables"][name]["id"]:
        return
    shares = distribute(layout, [row[2:] for row in leader.read_table(table)])
    leader.check_room(shares)
    leader.tell_all("stage", lambda node: {"layout": layout["id"], "rows": shares.get(node, [])})
    check_undisturbed(leader, task)
    with leader.changing() as catalog:
        catalog["tables"][name]["layout"] = layout


def cancel(leader: Leader) -> None:
    leader.rebalance["running"] = False


def progress(leader: Leader) -> Json:
    return {key: leader.rebalance.get(key) for key in ("running", "error", "generation")}
