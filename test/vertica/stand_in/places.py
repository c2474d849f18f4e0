"""Where things lie on a host, and which release is installed there."""

import json
import os
from pathlib import Path
from typing import Any

Json = dict[str, Any]

ROOT = Path("/opt/vertica")
OWN = Path(__file__).parent
CONFIG = ROOT / "config"
ADMINTOOLS_CONF = CONFIG / "admintools.conf"
EULA_ACCEPTED = CONFIG / "d5415f948449e9d4c421b568f2411140.dat"
LICENCE = CONFIG / "share/license.key"
COMMUNITY_LICENCE = CONFIG / "licensing/vertica_community_edition.license.key"
# Holds the release for which install_vertica or update_vertica last ran.
CONFIGURED_RELEASE = CONFIG / "configured-release"

CLIENT_PORT = 5433
DATA_PORT = 5434
SPREAD_PORT = 4803


def release() -> str:
    """The installed release, such as "25.1.0-0"."""
    return (OWN / "release").read_text().strip()


def version_text() -> str:
    return f"Vertica Analytic Database v{release()}"


def write(path: Path, text: str, mode: int = 0o600) -> None:
    """Replaces a file so that a loss of power leaves either the old or the new one."""
    beside = path.with_name(f".{path.name}.{os.getpid()}")
    with open(beside, "w") as file:
        os.fchmod(file.fileno(), mode)
        file.write(text)
        file.flush()
        os.fsync(file.fileno())
    beside.replace(path)
    folder = os.open(path.parent, os.O_RDONLY)
    os.fsync(folder)
    os.close(folder)


def read_json(path: Path) -> Json | None:
    return json.loads(path.read_text()) if path.exists() else None
