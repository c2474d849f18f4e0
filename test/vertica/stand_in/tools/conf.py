"""admintools.conf: the hosts of the cluster, and the nodes of its database. Each host has a copy."""

import configparser
import io

from .. import places
from ..places import Json
from ..rules import refusal

NEW = """
[Configuration]
format = 3
install_opts =
default_base = /home/dbadmin
controlmode = broadcast
controlsubnet = default
last_port = 5433
tmp_dir = /tmp

[Cluster]
hosts =

[Nodes]

[SSHConfig]
ssh_user =
ssh_ident =
ssh_options = -oConnectTimeout=30 -o TCPKeepAlive=no -o ServerAliveInterval=15 -o ServerAliveCountMax=2 \
-o StrictHostKeyChecking=no -o BatchMode=yes
"""


def words_of(listed: str) -> list[str]:
    return [word for word in listed.split(",") if word]


class Conf:
    def __init__(self) -> None:
        self.file = configparser.ConfigParser(interpolation=None)
        self.file.optionxform = str  # type: ignore[method-assign, assignment]  # Names keep their capitals.
        self.file.read_string(NEW)
        self.file.read(places.ADMINTOOLS_CONF)

    def text(self) -> str:
        written = io.StringIO()
        self.file.write(written)
        return written.getvalue()

    @property
    def hosts(self) -> list[str]:
        return words_of(self.file["Cluster"]["hosts"])

    def set_hosts(self, hosts: list[str]) -> None:
        """Each host is also a node "nodeNNNN", apart from any database."""
        self.file["Cluster"]["hosts"] = ",".join(hosts)
        nodes, base = self.file["Nodes"], self.file["Configuration"]["default_base"]
        for name in [name for name in nodes if name.startswith("node")]:
            del nodes[name]
        nodes.update({f"node{number:04}": f"{host},{base},{base}" for number, host in enumerate(hosts, 1)})

    def databases(self) -> list[str]:
        return [section.removeprefix("Database:") for section in self.file if section.startswith("Database:")]

    def section(self, database: str) -> configparser.SectionProxy:
        if database not in self.databases():
            raise refusal("no-such-database", name=database)
        return self.file[f"Database:{database}"]

    def nodes(self, database: str) -> list[Json]:
        names = words_of(self.section(database)["nodes"])
        return [node_of(database, name, *self.file["Nodes"][name].split(",")) for name in names]

    def all_nodes(self) -> list[Json]:
        return [node for database in self.databases() for node in self.nodes(database)]

    def add_database(self, database: str, nodes: list[Json], policy: str) -> None:
        path = f"{nodes[0]['catalog_base']}/{database}"
        said = {"restartpolicy": policy, "port": str(places.CLIENT_PORT), "path": path, "nodes": ""}
        self.file[f"Database:{database}"] = {**said, "is_eon_mode": "False"}
        self.set_nodes(database, nodes)

    def set_nodes(self, database: str, nodes: list[Json]) -> None:
        for node in self.nodes(database):
            del self.file["Nodes"][node["name"]]
        for node in nodes:
            self.file["Nodes"][node["name"]] = f"{node['address']},{node['catalog_base']},{node['data_base']}"
        self.section(database)["nodes"] = ",".join(node["name"] for node in nodes)

    def remove_database(self, database: str) -> None:
        self.set_nodes(database, [])
        del self.file[f"Database:{database}"]


def node_name(database: str, number: int) -> str:
    return f"v_{database.lower()}_node{number:04}"


def node_of(database: str, name: str, *place: str) -> Json:
    """`place` is a line of [Nodes]: the address, and the folders under which catalog and data lie."""
    address, catalog, data = place
    folders = {"catalog": f"{catalog}/{database}/{name}_catalog", "data": f"{data}/{database}/{name}_data"}
    return {
        "database": database,
        "name": name,
        "address": address,
        "catalog_base": catalog,
        "data_base": data,
        **folders,
    }
