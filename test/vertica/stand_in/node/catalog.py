"""The catalog: all that a database knows but its rows. Every node has a copy, one JSON file.

generation  grows whenever the set of nodes that are UP changes; `version` grows with every other change
up          the nodes that are UP, each with the id of its process; `leader` is the one that orders all changes
cuts        for each generation the epoch it began from: what a node has beyond it from earlier ones is void
clean       whether the database was shut down in order
tables      each has a `layout`: segment i lies on `copies` nodes of `ring`, from its i-th node on
"""

import json
import os
from pathlib import Path

from .. import places, wire
from ..places import Json
from ..rules import refusal

FIRST_NODE_ID = 45035996273704980
LONGEST_PASSWORD = 100


def path_of(folder: str) -> Path:
    return Path(folder) / "Catalog/catalog.json"


def load(folder: str) -> Json | None:
    return places.read_json(path_of(folder))


def save(folder: str, catalog: Json) -> None:
    path_of(folder).parent.mkdir(exist_ok=True)
    places.write(path_of(folder), json.dumps(catalog))


def newest(catalogs: list[Json | None]) -> Json:
    return max(filter(None, catalogs), key=lambda catalog: (catalog["generation"], catalog["version"]))


def new_node(node: Json, joined: bool) -> Json:
    """A node that has never `joined` does not count for the quorum."""
    paths = {key: node[key] for key in ("address", "catalog", "data")}
    number = FIRST_NODE_ID + int(node["name"][-4:])
    return {**paths, "id": number, "ephemeral": False, "joined": joined, "parameters": {}}


def check_password(password: str) -> None:
    if len(password) > LONGEST_PASSWORD or not (password.isascii() and password.isprintable()):
        raise refusal("password-form")


def new_password(password: str) -> Json | None:
    salt = os.urandom(16)
    return {"salt": salt.hex(), "hash": wire.stored_hash(password, salt)} if password else None


def default_record(access: str, network: str | None) -> Json:
    record = {"method": "password", "access": access, "network": network}
    return {**record, "priority": -1, "enabled": True, "granted": ["public"]}


def new(name: str, nodes: list[Json], superuser: Json, licence: Json) -> Json:
    return {
        "id": os.urandom(8).hex(),
        "name": name,
        "release": places.release(),
        "generation": 0,
        "version": 0,
        "up": {},
        "leader": None,
        "cuts": [],
        "clean": True,
        "ahm": 0,
        "k": 1 if len(nodes) >= 3 else 0,
        "licence": licence,
        "nodes": {node["name"]: new_node(node, joined=True) for node in nodes},
        "tables": {},
        "schemas": {},
        "superuser": superuser["name"],
        "users": {superuser["name"]: {"password": new_password(superuser["password"])}},
        "creators": [],
        "records": {
            "default_hash_network_ipv4": default_record("HOST", "0.0.0.0/0"),
            "default_hash_network_ipv6": default_record("HOST", "::/0"),
            "default_hash_local": default_record("LOCAL", None),
        },
        "keys": {},
        "certificates": {},
        "tls": {use: {"certificate": None, "cas": [], "mode": "DISABLE"} for use in ("server", "data_channel")},
        "parameters": {},
        "spread_encryption": "",
    }
