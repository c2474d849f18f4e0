"""Nodes come, become ephemeral, and go. CREATE NODE and DROP NODE are for admintools alone."""

from ..licence import check_node_count
from ..node import safety
from ..node.catalog import new_node
from ..places import Json
from ..rules import not_imitated, refusal
from .request import STRING, Form, Request


def check_admintools(client: Json, what: str) -> None:
    if client["label"] != "admintools":
        raise not_imitated(f"{what} outside admintools")


def create(request: Request) -> None:
    check_admintools(request.client, "CREATE NODE")
    check_node_count(request.catalog["licence"], len(request.catalog["nodes"]) + 1)
    node = {key: request[key] for key in ("name", "address", "catalog", "data")}
    request.create("nodes", node["name"], new_node(node, joined=False))


def set_type(request: Request) -> None:
    request.existing("nodes", request["name"])["ephemeral"] = request["type"] == "ephemeral"


def drop(request: Request) -> None:
    check_admintools(request.client, "DROP NODE")
    name, catalog = request["name"], request.catalog
    request.existing("nodes", name)
    if any(name in holders for _, _, holders in safety.segments_of(catalog)):
        raise refusal("still-needed")
    del catalog["nodes"][name]
    catalog["up"].pop(name, None)
    if catalog["leader"] == name:
        catalog["leader"] = min(catalog["up"])


FORMS: list[Form] = [
    (
        rf"create node (?P<name>\w+) hostname (?P<address>{STRING})"
        rf" catalogpath (?P<catalog>{STRING}) datapath (?P<data>{STRING})",
        "CREATE NODE",
        create,
    ),
    (r"alter node (?P<name>\w+) (?:is )?(?P<type>ephemeral|permanent)", "ALTER NODE", set_type),
    (r"drop node (?P<name>\w+)", "DROP NODE", drop),
]
