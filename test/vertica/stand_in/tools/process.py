"""On one host, as the administrator: the folders and the process of its node. A `node` is as conf.py gives it."""

import fcntl
import json
import os
import shutil
import signal
import subprocess
import time
from contextlib import closing, suppress
from pathlib import Path

from .. import places
from ..node import catalog as catalogs
from ..node import safety, spread, store
from ..places import Json
from ..rules import Refusal, refusal
from .client import Connection

STOP_SECONDS = 60


def is_running(node: Json) -> bool:
    """The server holds a lock on its dbLog from its first moment to its last."""
    with suppress(FileNotFoundError), open(Path(node["catalog"]) / "dbLog") as log:
        try:
            fcntl.flock(log, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
    return False


def look(node: Json) -> Json:
    """Its `state`, whether it is `running`, and why it last `ended`."""
    if is_running(node):
        status = spread.ask([node["address"]], seconds=2).get(node["address"], {})
        return {"state": status.get("state", "DOWN"), "running": True}
    log = Path(node["catalog"]) / "startup.log"
    return {"state": "DOWN", "running": False, "ended": log.read_text() if log.exists() else "see dbLog"}


def check_bases(node: Json) -> None:
    for base in (node["catalog_base"], node["data_base"]):
        if not os.path.isdir(base) or not os.access(base, os.W_OK):
            raise refusal("folder-unusable", path=base, host=node["address"])


def check_empty(node: Json) -> None:
    check_bases(node)
    for folder in (node["catalog"], node["data"]):
        if os.path.exists(folder):
            raise refusal("folder-exists", path=folder, host=node["address"])


def make_folders(node: Json) -> None:
    for folder in (node["catalog"], node["data"]):
        Path(folder).mkdir(mode=0o700, parents=True, exist_ok=True)


def remove_folders(node: Json) -> None:
    stop(node, signal.SIGKILL)
    for folder in (node["catalog"], node["data"]):
        shutil.rmtree(folder, ignore_errors=True)
        with suppress(OSError):
            Path(folder).parent.rmdir()


def bootstrap(node: Json, catalog: Json) -> None:
    make_folders(node)
    store.Store(node["data"]).sqlite.close()
    catalogs.save(node["catalog"], catalog)


def check_start(node: Json, force: bool) -> None:
    """With `force` a node may start without its catalog or its data, and gets them from the others."""
    check_bases(node)
    if not places.CONFIGURED_RELEASE.exists() or places.CONFIGURED_RELEASE.read_text() != places.release():
        raise refusal("not-updated", host=node["address"], release=places.release())
    catalog = catalogs.load(node["catalog"])
    if catalog:
        safety.check_upgrade(catalog["release"], places.release())
    if not force and not (catalog and store.path_of(node["data"]).exists()):
        raise refusal("node-empty", node=node["name"])


def hindrance(node: Json, force: bool) -> str | None:
    try:
        check_start(node, force)
    except Refusal as refused:
        return str(refused)
    return None


def start(node: Json, order: Json, epoch: str | None = None) -> None:
    """`order` is what node/startup.py reads."""
    if is_running(node):
        return
    make_folders(node)
    folder = Path(node["catalog"])
    if not catalogs.load(node["catalog"]):
        for file in Path(node["data"]).glob("rows.sqlite*"):
            file.unlink()
    for name in ("startup.log", "vertica.pid"):
        (folder / name).unlink(missing_ok=True)
    places.write(folder / "spread.conf", json.dumps({**order, "data": node["data"]}))
    command = [str(places.ROOT / "bin/vertica"), "-D", str(folder), "-C", node["database"], "-n", node["name"]]
    command += ["-h", node["address"], "-p", str(places.CLIENT_PORT), "-P", str(places.SPREAD_PORT), "-Y", "ipv4"]
    with open(folder / "dbLog", "a") as log:
        fcntl.flock(log, fcntl.LOCK_EX)
        streams: Json = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
        server = subprocess.Popen(
            command + (["-S", epoch] if epoch else []), cwd=folder, start_new_session=True, **streams
        )
    (folder / "vertica.pid").write_text(f"{server.pid}\n")


def stop(node: Json, sent: int = 0) -> None:
    """Sends the process a signal, or none, and waits for its end."""
    if is_running(node):
        with suppress(ProcessLookupError):
            os.kill(int((Path(node["catalog"]) / "vertica.pid").read_text()), sent)
    deadline = time.monotonic() + STOP_SECONDS
    while is_running(node):
        if time.monotonic() > deadline:
            raise TimeoutError(f"{node['name']} still runs after {STOP_SECONDS} seconds")
        time.sleep(0.05)


def survey(node: Json) -> Json:
    """What a node that does not run has on its disk."""
    catalog = catalogs.load(node["catalog"])
    if not catalog or not store.path_of(node["data"]).exists():
        return {"catalog": None}
    rows = store.Store(node["data"])
    with closing(rows.sqlite):
        return {"catalog": catalog, **rows.survey()}


def sql(login: Json, statement: str) -> Json:
    """The result of one statement, through a local connection."""
    with closing(Connection({**login, "label": "admintools", "sslmode": "disable"})) as connection:
        return list(connection.query(statement))[0]


ACTIONS = [look, check_bases, check_empty, remove_folders, bootstrap, hindrance, start, stop, survey, sql]
