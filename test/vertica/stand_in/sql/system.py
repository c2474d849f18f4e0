"""System tables. Each has a part of Vertica's columns; a column's type follows its name, and is varchar without."""

import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from ..node import safety
from ..node.leader import Leader
from ..places import Json
from . import parameters

Rows = Iterator[list[Any]]
MIB = 1 << 20


class SystemTable(NamedTuple):
    schema: str
    columns: list[list[str]]
    rows: Callable[[Leader], Rows]


TABLES: dict[str, SystemTable] = {}


def system_table(schema: str, columns: str) -> Callable[[Callable[[Leader], Rows]], None]:
    def register(rows: Callable[[Leader], Rows]) -> None:
        typed = [[*column.split(":"), "varchar"][:2] for column in columns.split()]
        TABLES[rows.__name__] = SystemTable(schema, typed, rows)

    return register


def timestamp(seconds: float) -> str:
    return f"{time.strftime('%F %T', time.gmtime(seconds))}.{int(seconds % 1 * 10**6):06}+00"


def facts_of(leader: Leader) -> Json:
    return leader.each(leader.catalog["up"], "facts")


def projections_of(name: str, table: Json) -> list[str]:
    copies = table["layout"]["copies"]
    return [f"{name}_super"] if copies == 1 else [f"{name}_b{offset}" for offset in range(copies)]


def storage_of(leader: Leader) -> Rows:
    """For each UP node and each projection on it: the node, the projection, its table, its rows, and their bytes."""
    for node, usage in leader.each(leader.catalog["up"], "usage").items():
        sizes = {(layout, segment): size for layout, segment, *size in usage}
        for name, table in leader.catalog["tables"].items():
            ring = table["layout"]["ring"]
            for offset, projection in enumerate(projections_of(name, table) if node in ring else []):
                segment = (ring.index(node) - offset) % len(ring)
                yield [node, projection, name, *sizes.get((table["layout"]["id"], segment), [0, 0])]


@system_table(
    "v_catalog", "node_name node_id:int node_state node_address catalog_path node_type is_ephemeral:boolean build_info"
)
def nodes(leader: Leader) -> Rows:
    for name, node in sorted(leader.catalog["nodes"].items()):
        status = leader.statuses.get(name) if name in leader.catalog["up"] else leader.node.newcomer(name)
        state, build = (status["state"], f"v{status['release']}-stand-in") if status else ("DOWN", None)
        kind = "EPHEMERAL" if node["ephemeral"] else "PERMANENT"
        yield [name, node["id"], state, node["address"], f"{node['catalog']}/Catalog", kind, node["ephemeral"], build]


@system_table(
    "v_monitor",
    "current_epoch:int ahm_epoch:int last_good_epoch:int designed_fault_tolerance:int node_count:int"
    " node_down_count:int current_fault_tolerance:int catalog_revision_number:int",
)
def system(leader: Leader) -> Rows:
    catalog, epoch = leader.catalog, leader.node.store.epoch
    counts = [len(catalog["nodes"]), len(leader.down()), safety.fault_tolerance(catalog, catalog["up"])]
    yield [epoch + 1, catalog["ahm"], epoch, catalog["k"], *counts, catalog["version"]]


@system_table("v_monitor", "node_id:int node_name")
def critical_nodes(leader: Leader) -> Rows:
    for name in safety.critical_nodes(leader.catalog):
        yield [leader.catalog["nodes"][name]["id"], name]


@system_table(
    "v_monitor",
    "node_name storage_path storage_usage disk_space_used_mb:int disk_space_free_mb:int disk_space_free_percent",
)
def disk_storage(leader: Leader) -> Rows:
    for name, facts in facts_of(leader).items():
        node = leader.catalog["nodes"][name]
        for usage, (_, used, free) in facts["disks"].items():
            path = f"{node['catalog']}/Catalog" if usage == "CATALOG" else node["data"]
            yield [name, path, usage, used // MIB, free // MIB, f"{100 * free // (used + free)}%"]


@system_table(
    "v_monitor",
    "node_name projection_name anchor_table_name row_count:int used_bytes:int projection_schema anchor_table_schema",
)
def projection_storage(leader: Leader) -> Rows:
    return ([*row, "public", "public"] for row in storage_of(leader))


@system_table("v_monitor", "node_name projection_name total_row_count:int used_bytes:int schema_name")
def storage_containers(leader: Leader) -> Rows:
    return (
        [node, projection, count, size, "public"] for node, projection, _, count, size in storage_of(leader) if count
    )


@system_table(
    "v_catalog",
    "projection_schema projection_name anchor_table_name verified_fault_tolerance:int is_segmented:boolean"
    " is_up_to_date:boolean",
)
def projections(leader: Leader) -> Rows:
    for name, table in leader.catalog["tables"].items():
        for projection in projections_of(name, table):
            yield ["public", projection, name, table["layout"]["copies"] - 1, True, True]


@system_table("v_catalog", "table_schema table_name owner_name")
def tables(leader: Leader) -> Rows:
    return (["public", name, table["owner"]] for name, table in leader.catalog["tables"].items())


@system_table("v_monitor", "node_name recovery_phase historical_completed:int historical_total:int is_running:boolean")
def recovery_status(leader: Leader) -> Rows:
    for name, status in {**facts_of(leader), **{name: leader.node.newcomer(name) for name in leader.down()}}.items():
        if status and status["recovery"]:
            running, progress = name not in leader.catalog["up"], status["recovery"]
            yield [name, "historical" if running else None, progress["completed"], progress["total"], running]


@system_table(
    "v_monitor",
    "table_schema table_name rebalance_method separated_percent:float transferred_percent:float separated_bytes:int"
    " to_separate_bytes:int transferred_bytes:int to_transfer_bytes:int is_latest:boolean",
)
def rebalance_table_status(leader: Leader) -> Rows:
    for name, move in leader.rebalance["tables"].items():
        percent, done = round(100 * move["share"], 2), int(move["bytes"] * move["share"])
        yield ["public", name, "ELASTIC_CLUSTER", percent, percent, *[done, move["bytes"] - done] * 2, True]


@system_table("v_monitor", "node_name session_type is_active:boolean")
def system_sessions(leader: Leader) -> Rows:
    if leader.rebalance["running"]:
        yield [leader.node.name, "REBALANCE_CLUSTER", True]


@system_table("v_catalog", "epoch_close_time epoch_number:int")
def epochs(leader: Leader) -> Rows:
    return ([timestamp(closed), epoch] for epoch, closed in leader.node.epochs())


@system_table(
    "v_monitor",
    "node_name parameter_name current_value restart_value database_value default_value current_level restart_level"
    " is_mismatch:boolean allowed_levels change_requires_restart:boolean",
)
def configuration_parameters(leader: Leader) -> Rows:
    return iter(parameters.rows_of(leader.catalog, facts_of(leader)))


@system_table("v_catalog", "name end_date node_restriction:int")
def licenses(leader: Leader) -> Rows:
    yield [leader.catalog["licence"]["name"], "Perpetual", leader.catalog["licence"]["nodes"]]


@system_table("v_catalog", "database_name owner_name")
def databases(leader: Leader) -> Rows:
    yield [leader.catalog["name"], leader.catalog["superuser"]]


@system_table(
    "v_monitor", "node_name user_name client_hostname session_id client_label ssl_state authentication_method"
)
def sessions(leader: Leader) -> Rows:
    for facts in facts_of(leader).values():
        for client in facts["sessions"]:
            known = [client[key] for key in ("node", "user", "address", "id", "label")]
            yield [*known, "Server" if client["tls"] else "None", client["method"].capitalize()]


@system_table("v_catalog", "user_name is_super_user:boolean is_locked:boolean")
def users(leader: Leader) -> Rows:
    for name, user in leader.catalog["users"].items():
        yield [name, name == leader.catalog["superuser"], user.get("locked", False)]


@system_table("v_catalog", "schema_name")
def schemata(leader: Leader) -> Rows:
    return ([name] for name in ["public", "v_catalog", "v_monitor", *leader.catalog["schemas"]])


@system_table("v_catalog", "grantee object_type object_name privileges_description")
def grants(leader: Leader) -> Rows:
    for name, schema in leader.catalog["schemas"].items():
        yield from ([user, "SCHEMA", name, ", ".join(rights).upper()] for user, rights in schema["grants"].items())


@system_table("v_catalog", "auth_name is_auth_enabled auth_host_type auth_host_address auth_method auth_priority:int")
def client_auth(leader: Leader) -> Rows:
    for name, record in leader.catalog["records"].items():
        yield [
            name,
            str(record["enabled"]),
            record["access"],
            record["network"],
            record["method"].upper(),
            record["priority"],
        ]


@system_table("v_catalog", "auth_name granted_to")
def user_client_auth(leader: Leader) -> Rows:
    return ([name, user] for name, record in leader.catalog["records"].items() for user in record["granted"])


@system_table("v_catalog", "name type length:int")
def cryptographic_keys(leader: Leader) -> Rows:
    return ([name, "RSA", key["length"]] for name, key in leader.catalog["keys"].items())


@system_table("v_catalog", "name subject issuer expiration_date certificate_text")
def certificates(leader: Leader) -> Rows:
    for name, certificate in leader.catalog["certificates"].items():
        yield [name, *(certificate[key] for key in ("subject", "issuer", "expires", "pem"))]


@system_table("v_catalog", "name certificate ca_certificate mode")
def tls_configurations(leader: Leader) -> Rows:
    for name, use in leader.catalog["tls"].items():
        yield [name, use["certificate"], ",".join(use["cas"]) or None, use["mode"]]
