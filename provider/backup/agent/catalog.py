"""The records in a store: which backups exist, and what the members are doing. They are the only shared state."""

from pathlib import Path

import files
from files import Json
from store import Store

REMOTE = "records:catalog"


class Catalog:
    """The records at one moment, by path."""

    def __init__(self, records: dict[str, Json]) -> None:
        self.records = records

    def below(self, folder: str) -> dict[str, Json]:
        """Returns the records in a folder and its subfolders, sorted by their relative paths."""
        prefix = f"{folder}/"
        return {path[len(prefix) :]: self.records[path] for path in sorted(self.records) if path.startswith(prefix)}

    @property
    def backups(self) -> list[Json]:
        """All complete backups, oldest first."""
        return list(self.below("backups").values())

    @property
    def good_backups(self) -> list[Json]:
        """The backups that have not failed a verification."""
        return [backup for backup in self.backups if not self.damage_of(backup)]

    def damage_of(self, backup: Json) -> str | None:
        return next((record["message"] for record in self.below(f"damaged/{backup['name']}").values()), None)

    def verified_at(self, backup: Json) -> int | None:
        """Returns the time at which the last part of a backup passed its verification."""
        results = self.below(f"verified/{backup['name']}")
        if self.damage_of(backup) or not results.keys() >= backup["parts"].keys():
            return None
        return max(result["time"] for result in results.values())

    @property
    def heartbeats(self) -> list[Json]:
        """The latest report of each member that has shipped logs."""
        return list(self.below("shipping").values())


def load(store: Store, mirror: Path, folder: str = "") -> Catalog:
    """Updates a local copy of the records, or of one folder of them, and reads it."""
    target = files.make_folder(mirror / folder)
    if store.rclone_unless_missing("sync", "--fast-list", "--transfers=8", f"{REMOTE}/{folder}", target) is None:
        files.empty_folder(target)
    try:
        return Catalog({str(path.relative_to(mirror))[:-5]: files.read_json(path) for path in target.rglob("*.json")})
    except ValueError:
        # A power loss can leave a copy empty. The next attempt downloads it again.
        files.remove(mirror)
        raise


def put(store: Store, path: str, record: Json) -> None:
    store.put(f"{REMOTE}/{path}.json", record)


def get(store: Store, path: str) -> Json | None:
    """Reads one record directly. Unlike a listing, this does not lag behind in Swift."""
    return store.get(f"{REMOTE}/{path}.json")


def delete(store: Store, paths: list[str]) -> None:
    store.delete(REMOTE, [f"{path}.json" for path in paths])
