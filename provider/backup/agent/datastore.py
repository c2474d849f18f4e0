"""The interface that a datastore implements. Each has a module `database` with a subclass named `Database`."""

from functools import cached_property
from pathlib import Path
from typing import Callable

from files import Json
from logs import Log
from store import Store
from uploader import Uploader


class Source:
    """The input of a restore or a verification: a store, the result of `selection.select`, and a folder to work in."""

    def __init__(self, open_store: Callable[[], Store], selection: Json, folder: Path) -> None:
        self.open_store, self.selection, self.folder = open_store, selection, folder
        self.backup: Json = selection["backup"]

    @cached_property
    def store(self) -> Store:
        """Opening the store takes seconds, and most steps do not need it."""
        return self.open_store()

    def download_logs(self, stream: str) -> list[Path]:
        names = [name for name in self.selection["logs"] if name.startswith(f"{stream}/")]
        self.store.download("records:logs", names, self.folder / "logs")
        return [self.folder / "logs" / name for name in names]


class Datastore:
    """
    A restore calls the methods that are named like its steps, such as `download`, with a `Source`. Each must be safe to
    repeat, and may return a remark for the user.
    """

    # Parses a position in `restoreFrom.at`. None if the datastore has no point-in-time recovery.
    position_of: Callable[[str], int] | None = None

    def __init__(self, settings: Json) -> None:
        self.settings = settings
        self.member: str = settings["member"]
        self.options: Json = settings["database"]

    def check_ready(self) -> None:
        """Raises `Failure` unless this member has current data and can take its part now."""
        raise NotImplementedError

    def take(self, uploader: Uploader) -> Json:
        """
        Saves this member's part. Returns the uploader's result, the database's `version`, the `time` by which the data
        had been read, and whatever a restore needs to know. Several snapshots are returned by name, as `snapshots`.
        """
        raise NotImplementedError

    def release(self) -> None:
        """Frees the locks and files of a task that was killed."""

    def combine(self, parts: dict[str, Json], is_late: bool) -> Json | None:
        """
        Returns the `streams` of a backup (see logs.py) and any other facts about it, or None while a part is missing.
        `is_late` is true if no member is taking the missing parts. Raises `Inconsistent` if the parts do not match.
        The fact `obstacle` says why the backup can be restored only by hand, and is reported as a problem.
        """
        return {"streams": {}} if parts.keys() >= self.settings["parts"].keys() else None

    def verify(self, source: Source, part: str) -> None:
        """Restores a part into the source's folder and checks it. It must not affect the running database."""
        raise NotImplementedError

    def bytes_to_verify(self, part: Json) -> float:
        return 1.1 * part["size"]

    def check_fits(self, backup: Json) -> None:
        """Raises `Refusal` if a backup cannot be restored into this cluster."""
        raise NotImplementedError

    def bytes_needed(self, backup: Json) -> float:
        """Returns the space that a restore needs on the fullest volume."""
        raise NotImplementedError

    def ship(self, state: Json, heartbeats: list[Json], upload: Callable[[Log, Path], None]) -> Json:
        """
        Uploads the new logs, oldest first. Returns the `stream`, `position` and `until` that they reach. `state` lasts
        between calls; update it after an upload. `heartbeats` are the last results of all members of this part.
        """
        raise NotImplementedError

    def trim_logs(self, state: Json) -> None:
        """Deletes local logs that are no longer needed, or that would fill the volume."""
