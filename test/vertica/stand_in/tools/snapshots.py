"""The actions of vbr on one host. A `node` also has its `backup` folder and the name of the `snapshot`."""

import os
import shutil
import signal
from contextlib import closing
from pathlib import Path

from ..node import catalog as catalogs
from ..node import store
from ..places import Json
from ..rules import refusal


def folder_of(node: Json) -> str:
    if not os.access(node["backup"], os.W_OK):
        raise refusal("folder-unusable", path=node["backup"], host=node["address"])
    return f"{node['backup']}/{node['name']}/{node['snapshot']}"


def copy_for_backup(node: Json) -> int:
    """Copies the files of a node, which is paused meanwhile. Returns the copy's epoch."""
    folder = folder_of(node)
    shutil.rmtree(folder, ignore_errors=True)
    os.makedirs(folder)
    server = int((Path(node["catalog"]) / "vertica.pid").read_text())
    os.kill(server, signal.SIGSTOP)
    try:
        catalogs.save(folder, catalogs.load(node["catalog"]) or {})
        for file in Path(node["data"]).glob("rows.sqlite*"):
            shutil.copy(file, folder)
    finally:
        os.kill(server, signal.SIGCONT)
    rows = store.Store(folder)
    with closing(rows.sqlite):
        return rows.epoch


def finish_backup(node: Json, epoch: int) -> None:
    with closing(store.Store(folder_of(node)).sqlite) as sqlite, sqlite:
        for statement in (
            "DELETE FROM rows WHERE epoch > ?",
            "DELETE FROM epochs WHERE epoch > ?",
            "UPDATE position SET epoch = ?",
        ):
            sqlite.execute(statement, (epoch,))


def catalog_in_backup(node: Json) -> Json:
    catalog = catalogs.load(folder_of(node))
    if not catalog:
        raise refusal("vbr-no-backup", node=node["name"])
    return catalog


def restore_backup(node: Json, catalog: Json) -> None:
    for file in Path(node["data"]).glob("rows.sqlite*"):
        file.unlink()
    shutil.copy(store.path_of(folder_of(node)), node["data"])
    catalogs.save(node["catalog"], catalog)


ACTIONS = [copy_for_backup, finish_backup, catalog_in_backup, restore_backup]
