"""One node: what it is now, and what it does when the leader asks."""

import os
import shutil
import socket
import sqlite3
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NoReturn

from .. import places
from ..places import Json
from . import catalog as catalogs
from .channel import Lost
from .store import Row, Store

# For so long a node that is not UP counts as being what it last said.
NEWCOMER_SECONDS = 5


class Node:
    def __init__(self, name: str, folder: str, data: str) -> None:
        self.name = name
        self.folder = folder
        self.release = places.release()
        # Tells this process from an earlier one of the same node.
        self.run = os.urandom(4).hex()
        self.state = "INITIALIZING"
        # Is replaced, never changed. It is empty until a node without one has recovered.
        self.catalog: Json = catalogs.load(folder) or {}
        self.store = Store(data)
        self.disk = threading.RLock()
        # Orders of a leader of an earlier generation are not followed.
        self.promised: int = self.catalog.get("generation", 0)
        # The catalog with which this process came UP: it has the values of parameters that need a restart.
        self.started_with: Json = {}
        self.recovery: Json | None = None
        self.newcomers: dict[str, tuple[float, Json]] = {}
        self.sessions: dict[str, tuple[socket.socket, Json]] = {}

    def log(self, line: str) -> None:
        with suppress(OSError), open(Path(self.folder) / "vertica.log", "a") as file:
            file.write(f"{time.strftime('%F %T')} [Init] <INFO> {line}\n")

    def end(self, reason: str) -> NoReturn:
        """Ends the process. admintools reads the reason from startup.log."""
        self.log(reason)
        with suppress(OSError):
            (Path(self.folder) / "startup.log").write_text(reason)
        os._exit(0)

    def address_of(self, name: str) -> str:
        return self.catalog["nodes"][name]["address"]

    def status(self, asker: Json | None = None) -> Json:
        if asker:
            self.newcomers[asker["name"]] = (time.monotonic(), asker)
        own = {"name": self.name, "run": self.run, "state": self.state, "release": self.release}
        known = {key: self.catalog.get(key) for key in ("id", "generation", "up", "leader")}
        return {**own, **known, "promised": self.promised, "free": self.store.free(), "recovery": self.recovery}

    def newcomer(self, name: str) -> Json | None:
        """The status of a node that is on its way UP."""
        heard, status = self.newcomers.get(name, (0, None))
        return status if time.monotonic() - heard < NEWCOMER_SECONDS else None

    @contextmanager
    def writing(self) -> Iterator[None]:
        with self.disk:
            try:
                yield
            except (OSError, sqlite3.Error) as error:
                self.end(f"PANIC: cannot write to the disk: {error}")

    def survey(self) -> Json:
        with self.disk:
            return {"run": self.run, "catalog": self.catalog or None, **self.store.survey()}

    def promise(self, generation: int) -> Json:
        with self.disk:
            if generation <= self.promised:
                raise Lost(self.name)
            self.promised = generation
            return self.survey()

    def adopt(self, catalog: Json) -> None:
        with self.writing():
            if catalog["generation"] != self.promised:
                raise Lost(self.name)
            catalogs.save(self.folder, catalog)
            self.store.follow(catalog)
            self.catalog = catalog
            self.note_epoch()
            self.started_with = self.started_with or catalog
            self.newcomers = {name: heard for name, heard in list(self.newcomers.items()) if name not in catalog["up"]}
            self.state = "SHUTDOWN" if catalog["clean"] else "UP"

    def commit(self, generation: int, epoch: int, closed: float, rows: list[Row]) -> None:
        with self.writing():
            if generation != self.promised:
                raise Lost(self.name)
            self.store.commit(epoch, closed, rows)
            self.note_epoch()

    def note_epoch(self) -> None:
        """Writes Epoch.log, once there was a commit. It is for people: the node itself goes by its store."""
        for epoch, closed in self.store.epochs(self.store.epoch):
            ended = time.strftime("%F %T+00", time.gmtime(closed))
            places.write(
                Path(self.folder) / "Epoch.log",
                f"Last good epoch: {epoch:#x} ended at '{ended}'\n"
                f"Last good catalog version: {self.catalog['version']:#x}\n"
                f"K-safety: {self.catalog['k']}\n",
            )

    def stage(self, layout: int, rows: list[Row]) -> None:
        with self.writing():
            self.store.stage(layout, rows)

    def restore(self, catalog: Json, missed: Json) -> None:
        with self.writing():
            self.store.restore(catalog, missed)
            catalogs.save(self.folder, catalog)
            self.catalog = catalog

    def read(self, layout: int, segment: int, after: int) -> list[Row]:
        with self.disk:
            return self.store.read(layout, segment, after)

    def epochs(self) -> list[Row]:
        with self.disk:
            return self.store.epochs(self.catalog["ahm"])

    def usage(self) -> list[Row]:
        with self.disk:
            return self.store.usage()

    def facts(self) -> Json:
        """What system tables show of this node."""
        return {
            "disks": {"CATALOG": shutil.disk_usage(self.folder), "DATA,TEMP": shutil.disk_usage(self.store.folder)},
            "sessions": [facts for _, facts in list(self.sessions.values())],
            "started_with": {key: self.started_with[key] for key in ("parameters", "nodes")},
            "recovery": self.recovery,
        }

    def close_sessions(self, spared: str, user: str | None = None) -> None:
        for session, (peer, facts) in list(self.sessions.items()):
            if session != spared and user in (None, facts["user"]):
                with suppress(OSError):
                    socket.socket.shutdown(peer, socket.SHUT_RDWR)
