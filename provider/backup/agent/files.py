"""The agent's files on a member, and the free space of the data volume."""

import json
import os
import shutil
from pathlib import Path
from typing import Any

from errors import NoRoom

Json = dict[str, Any]

SETTINGS = Path("/etc/datastores/backup")
RUNTIME = Path("/run/datastores/backup")
VOLUME = Path("/var/lib/datastore")
WORK = VOLUME / ".backup"
# Temporary files of the task that is running. They are removed when it ends, however it ends.
SCRATCH = WORK / "scratch"
RESTORE = VOLUME / ".restore"

# The part of the volume that backups leave to the database.
RESERVE = 0.1


def read_json(path: Path, default: Any = None) -> Any:
    try:
        return json.loads(path.read_text())
    except FileNotFoundError:
        return default


def write_json(path: Path, value: Any) -> None:
    """Replaces a file atomically and durably."""
    new = path.with_name(path.name + ".new")
    with new.open("w") as file:
        json.dump(value, file)
        file.flush()
        os.fsync(file.fileno())
    new.replace(path)


def remove(path: Path) -> None:
    if path.exists():
        shutil.rmtree(path)


def make_folder(path: Path) -> Path:
    """Creates a folder and its parents. The database's user can pass through them, but cannot list them."""
    for folder in reversed([path, *path.parents]):
        if not folder.exists():
            folder.mkdir(exist_ok=True)
            folder.chmod(0o711)
    return path


def empty_folder(path: Path) -> Path:
    remove(path)
    return make_folder(path)


def size_of(folder: Path) -> int:
    return sum(path.stat().st_size for path in folder.rglob("*") if path.is_file())


def spare_bytes() -> int:
    """Returns the free space of the volume beyond the reserve."""
    usage = shutil.disk_usage(VOLUME)
    return int(usage.free - RESERVE * usage.total)


def require_room(size: float, purpose: str) -> None:
    if size > spare_bytes():
        missing = gibibytes(size - spare_bytes())
        raise NoRoom(f"the volume needs {missing} more free space {purpose}. Raise volume.size")


def gibibytes(size: float) -> str:
    return f"{size / 2**30:.1f} GiB"


def is_lease_held() -> bool:
    """Checks whether a run of Pulumi or of the command line is changing this member."""
    try:
        expiry = int((RUNTIME.parent / "lease").read_text().split("\n")[1])
    except FileNotFoundError:
        return False
    return float(Path("/proc/uptime").read_text().split()[0]) < expiry
