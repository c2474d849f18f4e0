"""On one host: what is installed, and what the installer sets up as root."""

import os
import pwd
import re
import shutil
import subprocess
from pathlib import Path

from .. import places
from ..places import Json

SWAP_KIB = 2 << 20
UNIT = Path("/etc/systemd/system/verticad.service")


def installed() -> Json:
    configured = places.CONFIGURED_RELEASE
    return {"release": places.release(), "configured": configured.read_text() if configured.exists() else None}


def shortcomings() -> list[list[str]]:
    """Three of the installer's many checks, each with its level."""
    found = []
    swap = int(re.findall(r"SwapTotal: +(\d+)", Path("/proc/meminfo").read_text())[0])
    if swap < SWAP_KIB - 1024:
        found.append(["FAIL", "S0180", f"Insufficient swap size. Need 2.00 GB, have {swap / (1 << 20):.2f} GB"])
    if subprocess.run(["pgrep", "-x", "ntpd|chronyd"], capture_output=True).returncode:
        found.append(["FAIL", "S0030", "ntp daemon process is not running"])
    if (swappiness := int(Path("/proc/sys/vm/swappiness").read_text())) > 1:
        found.append(["WARN", "S0112", f"vm.swappiness is higher than recommended: your {swappiness} > 1"])
    return found


def has_user(name: str) -> bool:
    return any(user.pw_name == name for user in pwd.getpwall())


def run(*command: str) -> None:
    ended = subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL)
    if ended.returncode:
        raise OSError(f"{command[0]}: {ended.stderr.strip()}")


def set_up(dba: Json, data: str) -> None:
    """The administrator's account, the folders, and the service that starts the node at a boot."""
    run("groupadd", "--force", dba["group"])
    if not has_user(dba["user"]):
        account = ["--gid", dba["group"], "--home-dir", dba["home"], "--shell", "/bin/bash", "--password", "*"]
        run("useradd", "--create-home", *account, dba["user"])
    Path(data).mkdir(parents=True, exist_ok=True)
    run("chown", f"{dba['user']}:{dba['group']}", data, dba["home"])
    run("chown", "--recursive", f"{dba['user']}:{dba['group']}", str(places.CONFIG), str(places.ROOT / "log"))
    places.write(Path("/etc/profile.d/vertica_node.sh"), 'export PATH="$PATH:/opt/vertica/bin"\n', 0o644)
    places.write(UNIT, (places.OWN / UNIT.name).read_text(), 0o644)
    run("systemctl", "enable", UNIT.name)
    if Path("/run/systemd/system").exists():
        run("systemctl", "start", UNIT.name)


def public_key(user: str) -> str:
    """Of the administrator on this host, who gets a key unless there is one."""
    account = pwd.getpwnam(user)
    folder = Path(account.pw_dir) / ".ssh"
    run("install", "-d", "-m", "700", "-o", user, "-g", str(account.pw_gid), str(folder))
    key = folder / "id_ed25519"
    if not key.exists():
        run("runuser", "-u", user, "--", "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(key))
    return key.with_suffix(".pub").read_text().strip()


def trust(user: str, keys: list[str]) -> None:
    """Lets these keys in, beside those that were."""
    account = pwd.getpwnam(user)
    file = Path(account.pw_dir) / ".ssh/authorized_keys"
    known = file.read_text().splitlines() if file.exists() else []
    places.write(file, "".join(f"{line}\n" for line in dict.fromkeys([*known, *keys])))
    os.chown(file, account.pw_uid, account.pw_gid)


def put(files: dict[str, str]) -> None:
    """Writes files of /opt/vertica/config, for the owner of that folder."""
    owner = places.CONFIG.stat()
    for path, text in files.items():
        places.write(Path(path), text, 0o664)
        shutil.chown(path, owner.st_uid, owner.st_gid)


ACTIONS = [installed, shortcomings, has_user, set_up, public_key, trust, put]
