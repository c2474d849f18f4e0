"""Pure: with which nodes a database may run, and from which epoch it may start.

A survey is what one node has on its disk: its `catalog`, the `epoch` and `generation` of its rows, the layouts `held`.
"""

from collections.abc import Collection

from ..places import Json
from ..rules import refusal
from .catalog import newest

# Each may follow only the one before it.
SERIES = ["24.4", "25.1", "25.2"]


def holders_of(layout: Json, segment: int) -> list[str]:
    ring = layout["ring"]
    return [ring[(segment + offset) % len(ring)] for offset in range(layout["copies"])]


def segments_of(catalog: Json) -> list[tuple[Json, int, list[str]]]:
    """Every segment of every table: the table, the segment's number, and the nodes that have a copy."""
    return [
        (table, segment, holders_of(table["layout"], segment))
        for table in catalog["tables"].values()
        for segment in range(len(table["layout"]["ring"]))
    ]


def quorum_margin(catalog: Json, up: Collection[str]) -> int:
    """How many more nodes may fail before half of them are down."""
    voters = [name for name, node in catalog["nodes"].items() if node["joined"]]
    return sum(name in up for name in voters) - len(voters) // 2 - 1


def fault_tolerance(catalog: Json, up: Collection[str]) -> int:
    """How many more nodes may fail, whichever they are. Below 0 the database cannot run."""
    spare_copies = [sum(name in up for name in holders) - 1 for _, _, holders in segments_of(catalog)]
    return min([quorum_margin(catalog, up), *spare_copies])


def is_safe(catalog: Json, up: Collection[str]) -> bool:
    return fault_tolerance(catalog, up) >= 0


def critical_nodes(catalog: Json) -> list[str]:
    return [name for name in sorted(catalog["up"]) if not is_safe(catalog, set(catalog["up"]) - {name})]


def valid_epoch(catalog: Json, survey: Json) -> int:
    """The last epoch of a node that the database has not taken back since."""
    return min([survey["epoch"], *(cut for generation, cut in catalog["cuts"] if generation > survey["generation"])])


def complete_until(catalog: Json, survey: Json, table: Json) -> int:
    """The epoch up to which a node has all its rows of a table."""
    if table["layout"]["id"] not in survey["held"]:
        return table["born"]
    return max(valid_epoch(catalog, survey), table["born"])


def last_good_epoch(surveys: dict[str, Json]) -> Json:
    """Of these nodes: the newest `catalog`, the last `epoch` of which they have all rows, and the `latest` known."""
    with_catalog = {name: survey for name, survey in surveys.items() if survey["catalog"]}
    if not with_catalog:
        raise refusal("start-no-quorum", count=0)
    catalog = newest([survey["catalog"] for survey in with_catalog.values()])
    if quorum_margin(catalog, with_catalog) < 0:
        raise refusal("start-no-quorum", count=len(with_catalog))
    latest = max(valid_epoch(catalog, survey) for survey in with_catalog.values())
    epoch = latest
    for table, _, holders in segments_of(catalog):
        copies = [surveys[name] for name in holders if name in with_catalog and surveys[name]["held"]]
        if not copies:
            raise refusal("start-segment-missing", nodes=", ".join(holders))
        epoch = min(epoch, max(complete_until(catalog, survey, table) for survey in copies))
    return {"catalog": catalog, "epoch": epoch, "latest": latest}


def plan_start(surveys: dict[str, Json], wanted: str | None) -> Json:
    """The `catalog` and the `epoch` to start from, and the nodes that are `up` at once. The others recover.

    `wanted` is an epoch, or "last" for the last good one. Without it nothing is taken back.
    """
    good = last_good_epoch(surveys)
    catalog = good["catalog"]
    if wanted is None and (not catalog["clean"] or good["epoch"] < good["latest"]):
        raise refusal("start-unclean", epoch=good["epoch"])
    epoch = good["epoch"] if wanted in (None, "last") else int(str(wanted))
    if epoch > good["epoch"]:
        raise refusal("epoch-too-late", epoch=epoch, good=good["epoch"])
    if epoch < catalog["ahm"]:
        raise refusal("epoch-before-ahm", epoch=epoch, ahm=catalog["ahm"])
    up = {name for name, survey in surveys.items() if survey["catalog"] and name in catalog["nodes"]}
    for table, _, holders in segments_of(catalog):
        up -= {name for name in up & set(holders) if complete_until(catalog, surveys[name], table) < epoch}
    if not is_safe(catalog, up):
        raise refusal("start-no-quorum", count=len(up))
    return {"catalog": catalog, "epoch": epoch, "up": {name: surveys[name].get("run") for name in up}}


def check_upgrade(written_by: str, installed: str) -> None:
    old, new = (SERIES.index(release.rsplit(".", 1)[0]) for release in (written_by, installed))
    if new < old:
        raise refusal("downgrade", old=written_by, new=installed)
    if new > old + 1:
        raise refusal("upgrade-skips", old=written_by, new=installed)
