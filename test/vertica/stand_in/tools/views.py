"""The tools of admintools that only show. A node whose host does not answer is shown as DOWN."""

from ..rules import refusal
from .cluster import Cluster
from .display import aligned


def states_of(cluster: Cluster, database: str) -> dict[str, str]:
    """By the nodes' addresses."""
    nodes = cluster.conf.nodes(database)
    seen = cluster.look(nodes)
    return {node["address"]: seen[node["name"]]["state"] for node in nodes}


def view_cluster(cluster: Cluster) -> None:
    rows = []
    for database in [cluster.database] if cluster.database else cluster.conf.databases():
        states = states_of(cluster, database)
        agreed = set(states.values())
        shown = {"ALL": agreed.pop()} if len(agreed) == 1 and not cluster.given["xpand"] else states
        rows += [[database, host, state] for host, state in shown.items()]
    print(*aligned(["DB", "Host", "State"], rows), "", sep="\n")


def list_allnodes(cluster: Cluster) -> None:
    nodes = cluster.conf.all_nodes()
    seen, installed = cluster.look(nodes), cluster.hosts.reachable(node["address"] for node in nodes)
    versions = {host: f"vertica-{facts['release'].replace('-', '.')}" for host, facts in installed.items()}
    rows = []
    for node in nodes:
        name, host = node["name"], node["address"]
        rows.append([name, host, seen[name]["state"], versions.get(host, "unavailable"), node["database"]])
    print(*aligned(["Node", "Host", "State", "Version", "DB"], rows), "", sep="\n")


def list_db(cluster: Cluster) -> None:
    section = cluster.conf.section(cluster.database)
    print(f"Database: {cluster.database}")
    print(f"Database Log: {', '.join(node['catalog'] + '/vertica.log' for node in cluster.nodes)}")
    print(f"Hosts: {','.join(node['address'] for node in cluster.nodes)}")
    print(f"Restart Policy: {section['restartpolicy']}\nPort: {section['port']}\nCatalog Directory: {section['path']}")


def databases_up(cluster: Cluster) -> list[str]:
    return [name for name in cluster.conf.databases() if "UP" in states_of(cluster, name).values()]


def show_active_db(cluster: Cluster) -> None:
    print(",".join(databases_up(cluster)))


def db_status(cluster: Cluster) -> None:
    status = cluster.given["status"]
    if status not in ("UP", "DOWN", "ALL"):
        raise refusal("invalid-value", value=status, name="--status")
    up = databases_up(cluster)
    print(",".join(name for name in cluster.conf.databases() if status in ("ALL", "UP" if name in up else "DOWN")))
