"""What all tools of admintools work with: this host's admintools.conf, and the hosts behind SSH."""

import os
import pwd
import shlex
from typing import Any

from .. import places
from ..places import Json
from ..rules import refusal
from .conf import Conf, words_of
from .hosts import Hosts, Unreachable, addresses_of, own_among, side_by_side

ABSENT = {"state": "DOWN", "running": False, "ended": "its host does not answer"}


class Cluster:
    def __init__(self, given: Json) -> None:
        self.given = given
        self.conf = Conf()
        self.hosts = Hosts(["ssh", *shlex.split(self.conf.file["SSHConfig"]["ssh_options"])])
        self.database: str = given.get("database") or ""
        self.user = pwd.getpwuid(os.getuid()).pw_name

    @property
    def nodes(self) -> list[Json]:
        return self.conf.nodes(self.database)

    def named(self, nodes: list[Json]) -> list[Json]:
        """Those that --hosts names, by their hosts or by their own names."""
        by_name = {node["name"]: node["address"] for node in nodes}
        addresses = addresses_of(",".join(by_name.get(word, word) for word in words_of(self.given["hosts"])))
        for address in set(addresses) - set(by_name.values()):
            raise refusal("host-not-in-database", host=address)
        return [node for node in nodes if node["address"] in addresses]

    def on_each(self, nodes: list[Json], action: str, **arguments: Any) -> Json:
        """The answers of the nodes' hosts, by the nodes' names."""
        by_host = {node["address"]: node for node in nodes}
        answers = self.hosts.ask_all(by_host, action, lambda host: {"node": by_host[host], **arguments})
        return {by_host[host]["name"]: answer for host, answer in answers.items()}

    def reachable(self, nodes: list[Json]) -> list[Json]:
        answering = self.hosts.reachable(node["address"] for node in nodes)
        return [node for node in nodes if node["address"] in answering]

    def look(self, nodes: list[Json]) -> Json:
        by_name = {node["name"]: node for node in nodes}

        def look_at(name: str) -> Json:
            try:
                return self.hosts.ask(by_name[name]["address"], "look", node=by_name[name])
            except Unreachable:
                return ABSENT

        return side_by_side(by_name, look_at)

    def up_nodes(self) -> list[Json]:
        """Never none. This host's comes first."""
        seen = self.look(self.nodes)
        up = [node for node in self.nodes if seen[node["name"]]["state"] == "UP"]
        if not up:
            raise refusal("database-down", name=self.database)
        return sorted(up, key=lambda node: not own_among([node["address"]]))

    def check_down(self) -> None:
        if any(seen["running"] for seen in self.look(self.nodes).values()):
            raise refusal("database-running", name=self.database)

    def sql(self, node: Json, statement: str) -> Json:
        login = {"user": self.user, "password": self.given.get("password")}
        return self.hosts.ask(node["address"], "sql", login=login, statement=statement)

    def distribute(self, files: dict[str, str] | None = None) -> None:
        """Sends admintools.conf to the hosts that answer; the others keep their old one."""
        all_files = {str(places.ADMINTOOLS_CONF): self.conf.text(), **(files or {})}
        self.hosts.ask_all(self.hosts.reachable(self.conf.hosts), "put", lambda _: {"files": all_files})

    def check_hosts(self, addresses: list[str]) -> None:
        """That they belong to the cluster, answer, and have this host's release."""
        for address in set(addresses) - set(self.conf.hosts):
            raise refusal("host-not-in-cluster", host=address)
        for address, facts in self.hosts.ask_all(addresses, "installed").items():
            if facts["release"] != places.release():
                raise refusal("package-differs", where=address, other=facts["release"], own=places.release())
