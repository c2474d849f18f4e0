"""Who is alive: nodes ask each other for their status by UDP, on the port of Vertica's Spread."""

import json
import select
import socket
from collections.abc import Callable, Iterable
from contextlib import ExitStack, suppress

from ..places import SPREAD_PORT, Json

# A node that is silent for so long is down.
SILENCE_SECONDS = 8.0
ROUND_SECONDS = 0.25


def ask(addresses: Iterable[str], own: Json | None = None, seconds: float = SILENCE_SECONDS) -> dict[str, Json]:
    """The status of each that answers, by its address. They learn the status `own` in return."""
    answers: dict[str, Json] = {}
    with ExitStack() as sockets:
        waiting = {sockets.enter_context(socket.socket(type=socket.SOCK_DGRAM)): address for address in addresses}
        # Rounds are counted, not the time: a machine that was paused must not take the others for dead.
        for _ in range(int(seconds / ROUND_SECONDS)):
            send_to_all(waiting, json.dumps(own).encode())
            while waiting and (ready := select.select(list(waiting), [], [], ROUND_SECONDS)[0]):
                address = waiting.pop(ready[0])
                with suppress(OSError):
                    answers[address] = json.loads(ready[0].recv(65000))
            if not waiting:
                break
    return answers


def send_to_all(waiting: dict[socket.socket, str], question: bytes) -> None:
    for peer, address in list(waiting.items()):
        try:
            peer.connect((address, SPREAD_PORT))
            peer.send(question)
        except OSError:
            del waiting[peer]


def answer(listener: socket.socket, status_for: Callable[[Json | None], Json]) -> None:
    while True:
        with suppress(OSError, ValueError):
            question, sender = listener.recvfrom(65000)
            listener.sendto(json.dumps(status_for(json.loads(question))).encode(), sender)
