"""Calls between nodes, by TCP on the port of Vertica's data channel: one JSON question, one JSON answer."""

import json
import select
import socket
import threading
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from .. import wire
from ..places import DATA_PORT, Json
from ..rules import Refusal
from . import spread


class Lost(Exception):
    """The other node is gone, or follows another leader. What was asked of it may or may not have happened."""


def call(address: str, action: str, **arguments: Any) -> Any:
    """Waits for as long as the other node shows that it lives."""
    try:
        with socket.create_connection((address, DATA_PORT), spread.SILENCE_SECONDS) as peer:
            peer.sendall(wire.message(b"", json.dumps([action, arguments]).encode()))
            while not select.select([peer], [], [], 1)[0]:
                if not spread.ask([address]):
                    raise Lost(address)
            answer = json.loads(wire.receive_body(peer))
    except OSError as error:
        raise Lost(address) from error
    if "refusal" in answer:
        raise Refusal(answer["refusal"])
    return answer["value"]


def call_each(addresses: dict[str, str], action: str, arguments_of: Callable[[str], Json]) -> Json:
    """Calls nodes side by side. Gives the answers by the nodes' names; one that is lost has none."""
    answers: Json = {}

    def call_one(name: str) -> None:
        with suppress(Lost):
            answers[name] = call(addresses[name], action, **arguments_of(name))

    threads = [threading.Thread(target=call_one, args=[name]) for name in addresses]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return dict(sorted(answers.items()))


def answer(peer: socket.socket, actions: dict[str, Callable[..., Any]]) -> None:
    with peer, suppress(OSError, Lost):
        action, arguments = json.loads(wire.receive_body(peer))
        try:
            reply = {"value": actions[action](**arguments)}
        except Refusal as refused:
            reply = {"refusal": refused.said}
        peer.sendall(wire.message(b"", json.dumps(reply).encode()))
