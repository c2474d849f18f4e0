"""The tools of admintools that start and stop a database and its nodes."""

import signal
import time

from ..node import safety
from ..places import Json
from ..rules import Refusal, not_imitated, refusal
from .cluster import Cluster

DEFAULT_TIMEOUT = "1200"
POLL_SECONDS = 0.25


def launch(cluster: Cluster, nodes: list[Json], together: bool, epoch: str | None = None) -> None:
    """Starts nodes, `together` as a database or each to join one, and waits until they are UP."""
    timeout = cluster.given.get("timeout") or DEFAULT_TIMEOUT
    if not timeout.isdigit() and timeout != "never":
        raise not_imitated(f"the timeout {timeout}")
    print("\tStarting nodes: ", *(f"\t\t{node['name']} ({node['address']})" for node in nodes), sep="\n")
    order = {"nodes": addresses_by_name(cluster.nodes), "starting": addresses_by_name(nodes if together else [])}
    cluster.on_each(nodes, "start", order=order, epoch=epoch)
    print(
        "\tStarting Vertica on all nodes. Please wait, databases with a large catalog may take a while to initialize."
    )
    deadline, told = time.monotonic() + (float("inf") if timeout == "never" else int(timeout)), ""
    while True:
        seen = cluster.look(nodes)
        states = "".join(f"{name}: ({node['state']}) " for name, node in seen.items())
        if states != told:
            print(f"\tNode Status: {states}")
            told = states
        if all(node["state"] == "UP" or not node["running"] for node in seen.values()):
            break
        if time.monotonic() > deadline:
            raise refusal("start-timeout", seconds=timeout)
        time.sleep(POLL_SECONDS)
    for name, node in seen.items():
        if not node["running"]:
            raise refusal("host-failed", why=f"{name} did not start: {node['ended']}")


def addresses_by_name(nodes: list[Json]) -> dict[str, str]:
    return {node["name"]: node["address"] for node in nodes}


def start_database(cluster: Cluster, epoch: str | None) -> None:
    """With the hosts that answer and the nodes that can start."""
    cluster.check_down()
    present = cluster.reachable(cluster.nodes)
    cluster.check_hosts([node["address"] for node in present])
    hindrances = cluster.on_each(present, "hindrance", force=bool(cluster.given.get("force")))
    for why in filter(None, [*map(str, cluster.hosts.lost.values()), *hindrances.values()]):
        print(why)
    able = [node for node in present if not hindrances[node["name"]]]
    if not able:
        raise refusal("start-no-quorum", count=0)
    launch(cluster, able, together=True, epoch=epoch)
    whole = len(able) == len(cluster.nodes)
    print(f"Database {cluster.database}: Startup Succeeded.  {'All Nodes are UP' if whole else 'Some nodes are DOWN'}")


def start_db(cluster: Cluster) -> None:
    start_database(cluster, "last" if cluster.given["force"] else None)


def restart_db(cluster: Cluster) -> None:
    epoch = cluster.given["epoch"]
    if not epoch.isdigit() and epoch != "last":
        raise not_imitated(f"the epoch {epoch}")
    start_database(cluster, epoch)


def return_epoch(cluster: Cluster) -> None:
    if any(seen["running"] for seen in cluster.look(cluster.nodes).values()):
        raise not_imitated("return_epoch of a database that runs")
    print(safety.last_good_epoch(cluster.on_each(cluster.reachable(cluster.nodes), "survey"))["epoch"])


def restart_node(cluster: Cluster) -> None:
    nodes = cluster.named(cluster.nodes)
    up = cluster.up_nodes()
    cluster.sql(up[0], "SELECT 1")
    for node in nodes:
        if node in up:
            raise refusal("node-up", node=node["name"])
    print(f"*** Restarting nodes for database {cluster.database} ***")
    for why in filter(None, cluster.on_each(nodes, "hindrance", force=bool(cluster.given["force"])).values()):
        raise refusal("host-failed", why=why)
    launch(cluster, nodes, together=False)


def stop_db(cluster: Cluster) -> None:
    result = cluster.sql(cluster.up_nodes()[0], f"SELECT shutdown('{'true' if cluster.given['force'] else 'false'}')")
    for notice in result["notices"]:
        raise Refusal(notice)
    cluster.on_each(cluster.reachable(cluster.nodes), "stop")
    print(f"Database {cluster.database} stopped successfully")


def send(cluster: Cluster, sent: signal.Signals) -> None:
    """Nothing looks whether the database can do without these nodes."""
    nodes = cluster.named(cluster.conf.all_nodes())
    print(f"Sending signal '{sent.name.removeprefix('SIG')}' to {[node['address'] for node in nodes]}")
    cluster.on_each(nodes, "stop", sent=sent)


def stop_node(cluster: Cluster) -> None:
    send(cluster, signal.SIGTERM)


def kill_node(cluster: Cluster) -> None:
    send(cluster, signal.SIGKILL)
