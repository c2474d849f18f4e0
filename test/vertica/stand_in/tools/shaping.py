"""The tools of admintools that make and drop a database, and change its nodes, licence and policy."""

import re

from .. import places
from ..licence import check_node_count, licence_of, read_licence
from ..node import catalog as catalogs
from ..places import Json
from ..rules import Refusal, not_imitated, refusal
from ..sql.text import quoted
from .cluster import Cluster
from .conf import node_name, node_of
from .hosts import addresses_of
from .starting import launch

POLICIES = ("never", "ksafe", "always")
NODE_CLAUSES = {"HOSTNAME": "address", "CATALOGPATH": "catalog", "DATAPATH": "data"}


def policy_of(given: str) -> str:
    if given not in POLICIES:
        raise refusal("invalid-value", value=given, name="the restart policy")
    return given


def create_db(cluster: Cluster) -> None:
    given, name = cluster.given, cluster.database
    if not re.fullmatch(r"[A-Za-z][A-Za-z0-9_]{0,29}", name):
        raise refusal("database-name")
    if name in cluster.conf.databases():
        raise refusal("database-exists", name=name)
    if cluster.conf.databases():
        raise not_imitated("a second database on a cluster")
    catalogs.check_password(given["password"] or "")
    policy, addresses = policy_of(given["policy"] or "ksafe"), addresses_of(given["hosts"])
    if not given["license"] and not places.LICENCE.exists():
        raise refusal("licence-missing")
    licence = licence_of(read_licence(given["license"] or str(places.LICENCE)))
    check_node_count(licence, len(addresses))
    cluster.check_hosts(addresses)
    bases = [given[key] or cluster.conf.file["Configuration"]["default_base"] for key in ("catalog_path", "data_path")]
    nodes = [node_of(name, node_name(name, at), address, *bases) for at, address in enumerate(addresses, 1)]
    if given["force_removal_at_creation"]:
        cluster.on_each(nodes, "remove_folders")
    cluster.on_each(nodes, "check_empty")
    if len(nodes) < 3:
        print("Database with 1 or 2 nodes cannot be k-safe and it may lose data if it crashes")
    print(f"Distributing changes to cluster.\n\tCreating database {name}")
    catalog = catalogs.new(name, nodes, {"name": cluster.user, "password": given["password"]}, licence)
    cluster.on_each(nodes, "bootstrap", catalog=catalog)
    cluster.conf.add_database(name, nodes, policy)
    cluster.distribute()
    launch(cluster, nodes, together=True)
    print(f"Database creation SQL tasks completed successfully.\nDatabase {name} created successfully.")


def drop_db(cluster: Cluster) -> None:
    cluster.check_down()
    cluster.on_each(cluster.nodes, "remove_folders")
    cluster.conf.remove_database(cluster.database)
    cluster.distribute()
    print(f"Database {cluster.database} dropped successfully")


def catalog_nodes(cluster: Cluster, through: Json, excused: list[str]) -> dict[str, str]:
    """The names of the database's nodes by their addresses. All must be UP, but for those at the `excused` ones."""
    rows = cluster.sql(through, "SELECT node_address, node_name, node_state FROM nodes")["rows"]
    if down := [name for address, name, state in rows if state != "UP" and address not in excused]:
        raise refusal("nodes-down", nodes=", ".join(down))
    return {address: name for address, name, _ in rows}


def db_add_node(cluster: Cluster) -> None:
    addresses, model = addresses_of(cluster.given["hosts"]), cluster.nodes[0]
    for node in cluster.nodes:
        if node["address"] in addresses:
            raise refusal("host-in-database", host=node["address"], database=cluster.database)
    cluster.check_hosts(addresses)
    through = cluster.up_nodes()[0]
    names = catalog_nodes(cluster, through, addresses)
    # A run that was cut may have left nodes in the catalog that admintools.conf has not.
    created = set(names)
    for address in [address for address in addresses if address not in created]:
        names[address] = node_name(cluster.database, max(int(name[-4:]) for name in names.values()) + 1)
    new = [node_of(cluster.database, names[at], at, model["catalog_base"], model["data_base"]) for at in addresses]
    cluster.on_each(new, "check_empty")
    create_nodes(cluster, through, [node for node in new if node["address"] not in created])
    cluster.conf.set_nodes(cluster.database, cluster.nodes + new)
    cluster.distribute()
    launch(cluster, new, together=False)
    print("Nodes added to the database. They hold no data until it is rebalanced.")


def create_nodes(cluster: Cluster, through: Json, nodes: list[Json]) -> None:
    """All of them, or none where the licence does not permit all."""
    made = []
    try:
        for node in nodes:
            place = " ".join(f"{word} {quoted(node[key])}" for word, key in NODE_CLAUSES.items())
            cluster.sql(through, f"CREATE NODE {node['name']} {place}")
            made.append(node["name"])
    except Refusal as refused:
        for name in made:
            cluster.sql(through, f"DROP NODE {name}")
        raise refusal("add-failed", **refused.said) from None


def db_remove_node(cluster: Cluster) -> None:
    """Makes the nodes ephemeral, rebalances, drops them, and deletes their folders."""
    leaving = cluster.named(cluster.nodes)
    staying = [node for node in cluster.nodes if node not in leaving]
    through = min(cluster.up_nodes(), key=lambda node: node in leaving)
    names = catalog_nodes(cluster, through, []).values()
    k = int(cluster.sql(through, "SELECT get_design_ksafe()")["rows"][0][0])
    if len(staying) < 2 * k + 1:
        raise refusal("too-few-nodes", k=k, needed=2 * k + 1, count=len(staying))
    in_catalog = [node["name"] for node in leaving if node["name"] in names]
    for name in in_catalog:
        cluster.sql(through, f"ALTER NODE {name} EPHEMERAL")
    print("Rebalancing the database. This may take a while.")
    cluster.sql(through, "SELECT rebalance_cluster()")
    for name in in_catalog:
        print(f"Attempting to drop node {name}")
        cluster.sql(through, f"DROP NODE {name}")
    cluster.on_each(leaving, "stop" if cluster.given["skip_directory_cleanup"] else "remove_folders")
    cluster.conf.set_nodes(cluster.database, staying)
    cluster.distribute()
    print("Nodes removed from the database.")


def rebalance_data(cluster: Cluster) -> None:
    """Gives every table the buddies that the K-safety needs, then marks the design."""
    through, k = cluster.up_nodes()[0], quoted(cluster.given["ksafety"])
    cluster.sql(through, f"SELECT rebalance_data({k})")
    print(cluster.sql(through, f"SELECT mark_design_ksafe({k})")["rows"][0][0])


def upgrade_license_key(cluster: Cluster) -> None:
    text = read_licence(cluster.given["license"])
    print(cluster.sql(cluster.up_nodes()[0], f"SELECT install_license({quoted(text)})")["rows"][0][0])
    cluster.distribute({str(places.LICENCE): text})


def set_restart_policy(cluster: Cluster) -> None:
    cluster.conf.section(cluster.database)["restartpolicy"] = policy_of(cluster.given["policy"])
    cluster.distribute()
    print(f"Database {cluster.database} policy set to {cluster.given['policy']}")


def distribute_config_files(cluster: Cluster) -> None:
    print("Initiating admintools.conf distribution...")
    cluster.distribute()
    for lost in cluster.hosts.lost.values():
        raise lost
    print("Local admintools.conf sent to all hosts in the cluster.")
