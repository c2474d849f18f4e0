"""/opt/vertica/bin/vertica: the server of one node, as admintools starts it."""

import getopt
import signal
import socket
import sys
import threading
import traceback
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from .. import places
from ..places import Json
from ..rules import Refusal, not_imitated
from ..sql import statements
from . import channel, door, rebalance, recovery, spread, startup, watch
from .leader import Leader, NotLeading
from .member import Node

# What other nodes may ask of any node, and of the leader.
ACTIONS = "survey promise adopt commit stage restore read usage facts close_sessions end".split()
TASKS: dict[str, Callable[..., Any]] = {
    "execute": statements.execute,
    "commit": Leader.commit,
    "measure": recovery.measure,
    "admit": recovery.admit,
    "progress": rebalance.progress,
    "cancel": rebalance.cancel,
}


def main(arguments: list[str]) -> int:
    if arguments in (["--version"], ["-V"]):
        print(places.version_text())
        return 0
    options = dict(getopt.getopt(arguments, "D:C:n:h:p:P:Y:S:")[0])
    order = places.read_json(Path(options.get("-D", "")) / "spread.conf")
    if not order or "-n" not in options:
        raise not_imitated("a server that admintools has not started")
    node = Node(options["-n"], options["-D"], order["data"])
    leader = Leader(node)
    try:
        listen(leader, options["-h"])
        signal.signal(signal.SIGTERM, lambda *_: in_background(stop, leader))
        node.log(f"Starting up {places.version_text()}")
        startup.come_up(node, order, options.get("-S"))
        watch.watch(leader)
    except (Refusal, OSError) as error:
        node.end(str(error))
    except Exception:
        node.end(f"PANIC: {traceback.format_exc()}")
    return 0


def in_background(work: Callable[..., object], *arguments: object) -> None:
    threading.Thread(target=work, args=arguments, daemon=True).start()


def listen(leader: Leader, address: str) -> None:
    node = leader.node
    actions = {name: getattr(node, name) for name in ACTIONS}
    actions.update(lead=partial(lead, leader), form=partial(startup.form, leader))
    clients = socket.create_server(("", places.CLIENT_PORT))
    nodes = socket.create_server((address, places.DATA_PORT))
    statuses = socket.socket(type=socket.SOCK_DGRAM)
    statuses.bind((address, places.SPREAD_PORT))
    in_background(accept, clients, partial(door.serve, node))
    in_background(accept, nodes, partial(channel.answer, actions=actions))
    in_background(spread.answer, statuses, node.status)


def accept(listener: socket.socket, serve: Callable[[socket.socket], None]) -> None:
    while True:
        try:
            in_background(serve, listener.accept()[0])
        except OSError as error:
            print(error, file=sys.stderr)


def lead(leader: Leader, task: str, **arguments: Any) -> Json:
    try:
        with leader.leading():
            return {"done": True, "value": TASKS[task](leader, **arguments)}
    except NotLeading:
        return {"done": False}


def stop(leader: Leader) -> None:
    """Leaves the database. To stop its only node is to shut it down in order."""
    with leader.lock:
        if leader.node.state == "UP" and len(leader.catalog["nodes"]) == 1:
            with leader.changing() as catalog:
                catalog["clean"] = True
        with leader.node.disk:
            leader.node.end("Shutdown complete. Exiting.")
