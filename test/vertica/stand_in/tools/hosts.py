"""Hosts, reached by SSH. On each runs an agent that does what it is asked: a line of JSON in, a line out."""

import json
import socket
import subprocess
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from ..places import OWN, Json
from ..rules import Refusal, refusal
from .conf import words_of

AGENT = OWN.parent / "agent"


class Unreachable(Refusal):
    pass


def addresses_of(listed: str) -> list[str]:
    """Names become addresses at once."""
    addresses = []
    for name in words_of(listed):
        try:
            addresses.append(socket.gethostbyname(name))
        except (OSError, UnicodeError):
            raise refusal("host-unknown", host=name) from None
    if len(set(addresses)) < len(addresses):
        raise refusal("host-twice")
    return addresses


def own_among(addresses: Iterable[str]) -> str | None:
    for address in addresses:
        with socket.socket() as probe:
            try:
                probe.bind((address, 0))
                return address
            except OSError:
                continue
    return None


class Hosts:
    """`ssh` is the command up to the host's name; `sudo` stands before what runs there."""

    def __init__(self, ssh: list[str], sudo: str = "") -> None:
        self.ssh = [*ssh, "-o", "LogLevel=ERROR"]
        self.sudo = sudo
        self.agents: dict[str, subprocess.Popen[Any]] = {}
        self.lost: dict[str, Unreachable] = {}

    def shell(self, host: str, command: str, given: bytes = b"") -> subprocess.CompletedProcess[bytes]:
        return subprocess.run([*self.ssh, host, self.sudo + command], input=given, capture_output=True)

    def ask(self, host: str, action: str, **arguments: Any) -> Any:
        if host in self.lost:
            raise self.lost[host]
        if host not in self.agents:
            pipes: Json = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
            self.agents[host] = subprocess.Popen([*self.ssh, host, f"{self.sudo}{AGENT}"], **pipes)
        agent: Any = self.agents[host]
        try:
            agent.stdin.write(json.dumps([action, arguments]).encode() + b"\n")
            agent.stdin.flush()
            answer = json.loads(agent.stdout.readline())
        except (OSError, ValueError):
            why = agent.stderr.read().decode(errors="replace").strip()
            self.lost[host] = Unreachable(refusal("host-unreachable", host=host, why=why).said)
            raise self.lost[host] from None
        if "refusal" in answer:
            raise Refusal(answer["refusal"])
        return answer["value"]

    def ask_all(self, hosts: Iterable[str], action: str, arguments_of: Callable[[str], Json] = lambda _: {}) -> Json:
        """The answers by host, asked side by side. The first refusal is raised."""
        return side_by_side(hosts, lambda host: self.ask(host, action, **arguments_of(host)))

    def reachable(self, hosts: Iterable[str]) -> dict[str, Json]:
        """What those hosts that answer have installed."""

        def facts_of(host: str) -> Json | None:
            try:
                return self.ask(host, "installed")
            except Unreachable:
                return None

        return {host: facts for host, facts in side_by_side(hosts, facts_of).items() if facts}


def side_by_side(hosts: Iterable[str], work: Callable[[str], Any]) -> Json:
    listed = list(dict.fromkeys(hosts))
    with ThreadPoolExecutor(max(len(listed), 1)) as pool:
        return dict(zip(listed, pool.map(work, listed)))
