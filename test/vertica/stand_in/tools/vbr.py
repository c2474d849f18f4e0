"""/opt/vertica/bin/vbr: a full backup into a folder on each node's own host, and a full restore from there."""

import argparse
import configparser
import os

from .. import places
from ..node import catalog as catalogs
from ..rules import not_imitated, refusal
from .cluster import Cluster

KNOWN = {
    "Misc": {"snapshotName"},
    "Transmission": {"hardLinkLocal"},
    "Database": {"dbName", "dbUser", "dbPromptForPassword"},
}


def read_config(path: str) -> configparser.ConfigParser:
    config = configparser.ConfigParser(interpolation=None, delimiters="=")
    config.optionxform = str  # type: ignore[method-assign, assignment]  # Names keep their capitals.
    with open(path) as file:
        config.read_file(file)
    for section in set(config.sections()) - {"Mapping"}:
        for name in set(config[section]) - KNOWN.get(section, set()):
            raise not_imitated(f"{name} in [{section}]")
    if config.getboolean("Database", "dbPromptForPassword", fallback=True):
        raise not_imitated("the prompt for a password")
    if any(not place.startswith("[]:") for place in config["Mapping"].values()):
        raise not_imitated("a backup on another host")
    return config


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="vbr", allow_abbrev=False)
    parser.add_argument("-t", "--task", required=True)
    parser.add_argument("-c", "--config-file", required=True)
    given = parser.parse_args(arguments)
    if os.getuid() == 0:
        raise refusal("vbr-as-root")
    config = read_config(given.config_file)
    cluster = Cluster({"database": config["Database"]["dbName"]})
    if set(config["Mapping"]) != {node["name"] for node in cluster.nodes}:
        raise refusal("vbr-mapping")
    name = config["Misc"]["snapshotName"]
    nodes = [{**node, "backup": config["Mapping"][node["name"]][3:], "snapshot": name} for node in cluster.nodes]
    if given.task == "backup":
        cluster.sql(cluster.up_nodes()[0], "SELECT 1")
        if len(cluster.up_nodes()) < len(nodes):
            raise not_imitated("a backup while a node is down")
        # Each node has all rows up to the earliest of these epochs.
        epoch = min(cluster.on_each(nodes, "copy_for_backup").values())
        cluster.on_each(nodes, "finish_backup", epoch=epoch)
        print("Backup complete!")
    elif given.task == "restore":
        cluster.check_down()
        catalog = catalogs.newest(list(cluster.on_each(nodes, "catalog_in_backup").values()))
        if catalog["release"] != places.release() or set(catalog["nodes"]) != set(config["Mapping"]):
            raise refusal("vbr-other-cluster")
        for node in nodes:
            catalog["nodes"][node["name"]].update({key: node[key] for key in ("address", "catalog", "data")})
        cluster.on_each(nodes, "restore_backup", catalog={**catalog, "clean": True})
        print("Restore complete!")
    else:
        raise not_imitated(f"the task {given.task}")
    return 0
