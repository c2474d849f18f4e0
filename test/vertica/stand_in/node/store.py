"""The rows on one node's disk, in SQLite. A row is its layout, its segment, the epoch of its commit, and JSON."""

import shutil
import sqlite3
from pathlib import Path
from typing import Any

from ..places import Json

Row = list[Any]

ROW_OVERHEAD = 48
SCHEMA = """
PRAGMA auto_vacuum = FULL;
PRAGMA locking_mode = EXCLUSIVE;
PRAGMA journal_mode = WAL;
PRAGMA synchronous = FULL;
PRAGMA wal_autocheckpoint = 100;
PRAGMA journal_size_limit = 500000;
CREATE TABLE IF NOT EXISTS rows (layout INTEGER, segment INTEGER, epoch INTEGER, json TEXT);
CREATE INDEX IF NOT EXISTS by_segment ON rows (layout, segment, epoch);
CREATE TABLE IF NOT EXISTS held (layout INTEGER PRIMARY KEY);
CREATE TABLE IF NOT EXISTS epochs (epoch INTEGER PRIMARY KEY, closed REAL);
CREATE TABLE IF NOT EXISTS position AS SELECT 0 AS generation, 0 AS epoch;
"""
# Stands in `held` once the node has been UP, also while the database has no table.
NO_TABLE = 0


def path_of(folder: str) -> Path:
    return Path(folder) / "rows.sqlite"


def size_of(rows: list[Row]) -> int:
    return sum(len(row[3]) + ROW_OVERHEAD for row in rows)


class Store:
    """Each method that writes is one transaction, which is on the disk when it returns."""

    def __init__(self, folder: str) -> None:
        self.folder = folder
        self.sqlite = sqlite3.connect(path_of(folder), check_same_thread=False)
        self.sqlite.executescript(SCHEMA)
        self.generation, self.epoch = self.sqlite.execute("SELECT * FROM position").fetchone()

    def survey(self) -> Json:
        held = [layout for (layout,) in self.sqlite.execute("SELECT layout FROM held")]
        return {"generation": self.generation, "epoch": self.epoch, "held": held}

    def free(self) -> int:
        return shutil.disk_usage(self.folder).free

    def read(self, layout: int, segment: int, after: int) -> list[Row]:
        query = "SELECT * FROM rows WHERE layout = ? AND segment = ? AND epoch > ?"
        return self.sqlite.execute(query, (layout, segment, after)).fetchall()

    def usage(self) -> list[Row]:
        """For each segment here: its layout, its number, its rows, and their bytes."""
        query = f"SELECT layout, segment, count(*), sum(length(json) + {ROW_OVERHEAD}) FROM rows GROUP BY 1, 2"
        return self.sqlite.execute(query).fetchall()

    def epochs(self, since: int) -> list[Row]:
        return self.sqlite.execute("SELECT * FROM epochs WHERE epoch >= ? ORDER BY 1", (since,)).fetchall()

    def commit(self, epoch: int, closed: float, rows: list[Row]) -> None:
        with self.sqlite:
            self._add(rows)
            self.sqlite.execute("INSERT INTO epochs VALUES (?, ?)", (epoch, closed))
            self._move_to(self.generation, epoch)

    def stage(self, layout: int, rows: list[Row]) -> None:
        """Keeps the rows of a layout that the next catalog is going to have."""
        with self.sqlite:
            self._add(rows)
            self.sqlite.execute("INSERT INTO held VALUES (?)", (layout,))

    def follow(self, catalog: Json) -> None:
        """Drops the layouts that the catalog has not, and at a new generation the epochs beyond its cut."""
        with self.sqlite:
            if catalog["generation"] != self.generation:
                cut = catalog["cuts"][-1][1]
                self.sqlite.execute("DELETE FROM rows WHERE epoch > ?", (cut,))
                self.sqlite.execute("DELETE FROM epochs WHERE epoch > ?", (cut,))
                self._move_to(catalog["generation"], cut)
            self._hold(catalog)

    def restore(self, catalog: Json, missed: Json) -> None:
        """Replaces what is void or missing by the buddies' rows."""
        with self.sqlite:
            self.sqlite.executemany("DELETE FROM rows WHERE layout = ? AND epoch > ?", missed["after"])
            self._add(missed["rows"])
            self.sqlite.execute("DELETE FROM epochs")
            self.sqlite.executemany("INSERT INTO epochs VALUES (?, ?)", missed["epochs"])
            self._hold(catalog)
            self._move_to(catalog["generation"], missed["epoch"])

    def _add(self, rows: list[Row]) -> None:
        self.sqlite.executemany("INSERT INTO rows VALUES (?, ?, ?, ?)", rows)

    def _move_to(self, generation: int, epoch: int) -> None:
        self.sqlite.execute("UPDATE position SET generation = ?, epoch = ?", (generation, epoch))
        self.generation, self.epoch = generation, epoch

    def _hold(self, catalog: Json) -> None:
        wanted = {NO_TABLE, *(table["layout"]["id"] for table in catalog["tables"].values())}
        for layout in set(self.survey()["held"]) - wanted:
            self.sqlite.execute("DELETE FROM rows WHERE layout = ?", (layout,))
            self.sqlite.execute("DELETE FROM held WHERE layout = ?", (layout,))
        self.sqlite.executemany("INSERT OR IGNORE INTO held VALUES (?)", [(layout,) for layout in wanted])
        self.sqlite.execute("DELETE FROM epochs WHERE epoch < ?", (catalog["ahm"],))
